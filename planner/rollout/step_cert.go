package rollout

import (
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// certReloadInterval is the minimum time between two reload commands to one replica. A kubelet takes about a minute to update a mounted
// Secret.
const certReloadInterval = 10 * time.Second

// certificatesStep issues the certificates of one cluster, and waits until each of its TLS replicas presents the new one.
type certificatesStep struct{ stepBase }

func (c certificatesStep) isAlreadyDone(ctx context.Context) (bool, string) {
	v, err := c.run.observeAll(ctx, c.clustersToRead())
	if err != nil || c.updateReason(v) != "" || c.hasUnverifiedCertificates(v) {
		return false, ""
	}
	return true, "the replica certificates in " + c.step.Cluster + " are up to date"
}

func (c certificatesStep) updateReason(v clusterSnapshot) string {
	current := v.states[c.step.Cluster].Certificates
	if c.run.Topology.HasExternalCertificates() {
		return c.externalUpdateReason(v)
	}
	if why := certificates.ClusterRenewalReason(c.run.Topology, c.step.Cluster, current, c.run.Now()); why != "" || current == nil {
		return why
	}
	switch wanted := c.step.Payload; {
	case current.Generation < wanted.Generation:
		return "the CA is being rotated"
	case certificates.IssuedBefore(*current, wanted.IssuedAfter):
		return "renewal was requested"
	}
	return ""
}

func (c certificatesStep) performStep(ctx context.Context) error {
	v, err := c.waitForRead(ctx, c.clustersToRead())
	if err != nil {
		return err
	}
	if err := c.journalIntent(ctx, c.step.Summary, v); err != nil {
		return err
	}
	if c.run.Topology.HasExternalCertificates() {
		if v, err = c.waitForExternalCertificates(ctx); err != nil {
			return err
		}
	} else if c.updateReason(v) == "" {
		return nil // already written, but not presented yet
	}
	if err := c.markCertificatesUnverified(ctx, v); err != nil {
		return err
	}
	if err := c.writeCertificates(ctx, v); err != nil {
		return err
	}
	return c.journalWrite("Secret/"+regions.CertificatesName(c.run.Topology.Metadata.Name), "")
}

func (c certificatesStep) writeCertificates(ctx context.Context, v clusterSnapshot) error {
	switch cluster := c.step.Cluster; {
	case c.step.Payload.Trust:
		return c.run.Distributor.Trust(ctx, cluster, certificates.StateAfterTrustUpdate(c.run.Topology, cluster, c.orderedStates(v)))
	case regions.DistributesCertificates(c.run.Topology):
		return c.run.Distributor.Distribute(ctx, cluster, certificates.StateAfterDistribution(c.run.Topology, cluster, c.orderedStates(v)))
	default:
		return c.run.Certificates.Issue(ctx, cluster, c.step.Payload.Generation)
	}
}

func (c certificatesStep) verifyStep(ctx context.Context) error {
	if err := c.waitForSecretPropagation(ctx); err != nil {
		return err
	}
	if err := c.reloadCABundle(ctx); err != nil {
		return err
	}
	var trusted string
	if err := c.waitUntilPresented(ctx, &trusted); err != nil {
		return err
	}
	if c.step.Payload.IsScheduled { // its CAs are unchanged
		return c.markCertificatesVerified(ctx, trusted)
	}
	if err := c.waitUntilProxiesTrust(ctx, trusted); err != nil {
		return err
	}
	return c.markCertificatesVerified(ctx, trusted)
}

// waitUntilPresented waits until every TLS replica presents its new certificate, and sets trusted to their CA bundle.
func (c certificatesStep) waitUntilPresented(ctx context.Context, trusted *string) error {
	reloaded := map[regions.ReplicaID]reloadAttempt{}
	clusters := c.clustersToRead()
	return c.waiter().pollUntil(ctx, waitSpec{
		clusters: clusters, timeout: c.waitTimeout(), pollInterval: time.Second,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			v, err := c.run.observeAll(ctx, clusters)
			if err != nil {
				return nil, err
			}
			var missing []string
			if why := c.updateReason(v); why != "" && !c.trustsRequiredCAs(v) {
				missing = append(missing, fmt.Sprintf("the certificates in %s to be updated (normally takes seconds; reason for the "+
					"update: %s)", c.step.Cluster, why))
			}
			if len(missing) > 0 {
				return missing, nil
			}
			state := v.states[c.step.Cluster]
			for _, id := range c.readyTLSReplicas(state) {
				missing = append(missing, c.checkPresentedOrReload(ctx, id, *state.Certificates, reloaded)...)
			}
			for _, id := range c.unreadyTLSReplicas(state) { // an expired certificate may be why they are not ready
				if presented, err := c.run.Certificates.PresentsCertificate(ctx, id, *state.Certificates); err == nil && !presented {
					missing = append(missing, c.checkPresentedOrReload(ctx, id, *state.Certificates, reloaded)...)
				}
			}
			*trusted = state.Certificates.Trusted
			return missing, nil
		},
	})
}

// reloadAttempt is the latest reload command in a replica.
type reloadAttempt struct {
	at  time.Time
	err error
}

// checkPresentedOrReload returns a wait message if a replica does not present its new certificate yet, and runs the profile's reload
// command if there is one.
func (c certificatesStep) checkPresentedOrReload(
	ctx context.Context, id regions.ReplicaID, state regions.CertificatesState, reloaded map[regions.ReplicaID]reloadAttempt,
) []string {
	presented, err := c.run.Certificates.PresentsCertificate(ctx, id, state)
	if err != nil {
		return []string{fmt.Sprintf("pod %s to present its certificate (retrying after an error: %v)", id, err)}
	}
	if presented {
		return nil
	}
	if len(c.run.Profile.Certificates.Reload) > 0 && c.run.Now().Sub(reloaded[id].at) >= certReloadInterval {
		reloaded[id] = reloadAttempt{c.run.Now(), c.reloadCertificates(ctx, id)}
	}
	if err := reloaded[id].err; err != nil {
		return []string{fmt.Sprintf("pod %s to reload its certificate (retrying after an error: %v)", id, err)}
	}
	return []string{"pod " + id.String() + " to present its new certificate (this is normal: the kubelet updates mounted Secrets within " +
		"a minute or two)"}
}
