package rollout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// clustersToRead returns all clusters if the certificates are issued externally, because they are compared across clusters.
func (c certificatesStep) clustersToRead() []string {
	if c.run.Topology.HasExternalCertificates() {
		return c.run.activeClusters()
	}
	return []string{c.step.Cluster}
}

// orderedStates returns the states of all clusters. It clears the unverified markers of this run, whose own steps resolve them before
// others depend on them.
func (c certificatesStep) orderedStates(v clusterSnapshot) []regions.ClusterState {
	var out []regions.ClusterState
	for _, cluster := range c.run.activeClusters() {
		state := v.states[cluster]
		if state.Stored.Trust.Unproven == c.run.Run {
			state.Stored.Trust.Unproven = ""
		}
		out = append(out, state)
	}
	return out
}

// externalUpdateReason returns why the replicas need externally issued certificates, or "" if they have them.
func (c certificatesStep) externalUpdateReason(v clusterSnapshot) string {
	states := c.orderedStates(v)
	changed := certificates.HasExternalChanges
	switch {
	case c.step.Payload.Trust:
		changed = certificates.TrustChanged
	case regions.DistributesCertificates(c.run.Topology):
		changed = certificates.WasReissued // other steps change the CA bundle
	}
	if len(c.pendingIssuance(states, false)) > 0 || changed(c.run.Topology, c.step.Cluster, states) {
		return "new certificates were issued"
	}
	return ""
}

// trustsRequiredCAs reports whether a step that adds CAs to the bundle has done so, even if some could be dropped by now.
func (c certificatesStep) trustsRequiredCAs(v clusterSnapshot) bool {
	states := c.orderedStates(v)
	return c.step.Payload.Trust && len(c.describeUnissued(states)) == 0 && certificates.TrustsAllRequiredCAs(c.run.Topology, c.step.Cluster,
		states)
}

// describeUnissued lists the certificates of all clusters that cert-manager has not issued yet. Their CA may be new to the replicas of
// other clusters.
func (c certificatesStep) describeUnissued(states []regions.ClusterState) []string {
	var out []string
	for _, s := range states {
		for _, file := range certificates.PendingFiles(c.run.Topology, s.Cluster, states) {
			out = append(out, c.describePendingCertificate(s, file))
		}
	}
	return out
}

func (c certificatesStep) describePendingCertificate(s regions.ClusterState, file string) string {
	name := regions.IssuedSecretName(c.run.Topology.Metadata.Name, file)
	if why := s.Certificates.Provided.Issuing[file]; why != "" {
		return fmt.Sprintf("certificate %s to be issued in %s (Certificate/%s: %s)", file, s.Cluster, name, texts.SafeValue(why))
	}
	return fmt.Sprintf("certificate %s to be issued in %s (see Certificate/%s)", file, s.Cluster, name)
}

// describeReissuing lists the certificates that exist but do not match their current Certificate spec.
func (c certificatesStep) describeReissuing(states []regions.ClusterState) []string {
	var out []string
	for _, s := range states {
		if s.Certificates == nil || s.Certificates.Provided == nil {
			continue
		}
		for _, file := range slices.Sorted(maps.Keys(s.Certificates.Provided.Issuing)) {
			if s.Certificates.Provided.Chains[file] != "" {
				out = append(out, c.describePendingCertificate(s, file))
			}
		}
	}
	return out
}

// waitForExternalCertificates waits until the certificates of all clusters exist and can be distributed, and fails if those of the step's
// cluster are unusable. Only the certificates in the returned snapshot may be distributed: newer ones may come from a CA that no replica
// trusts yet.
func (c certificatesStep) waitForExternalCertificates(ctx context.Context) (v clusterSnapshot, err error) {
	var unusable []string
	var states []regions.ClusterState
	waited := false
	err = c.waiter().pollUntil(ctx, waitSpec{
		clusters: c.run.activeClusters(), timeout: c.waitTimeout(),
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			var err error
			if v, err = c.run.observeAll(ctx, c.run.activeClusters()); err != nil {
				return nil, err
			}
			states = c.orderedStates(v)
			unusable = planner.CertificateProblems(c.run.Topology, c.run.Slots, c.step.Cluster, states, c.run.Now())
			missing := c.pendingIssuance(states, len(unusable) > 0)
			waited = waited || len(missing) > 0
			if regions.DistributesCertificates(c.run.Topology) && !c.step.Payload.Trust && len(missing) == 0 {
				missing = planner.DistributionBlockers(c.run.Topology, c.step.Cluster, states, c.run.Now())
			}
			return missing, nil
		},
	})
	if err == nil && len(unusable) > 0 {
		err = errors.New("the certificates in " + c.step.Cluster + " are not usable: " + strings.Join(unusable, "; "))
	}
	// The plan could not warn about this.
	if warning := planner.CAExpiryWarning(c.run.Topology, c.step.Cluster, states); err == nil && waited && warning != "" {
		c.emitNote(warning)
	}
	return v, err
}

// pendingIssuance lists what cert-manager has yet to issue. Unusable certificates may be the previous ones, so it includes their renewal.
func (c certificatesStep) pendingIssuance(states []regions.ClusterState, unusable bool) []string {
	missing := c.describeUnissued(states)
	if c.step.Payload.Reissue || unusable {
		missing = append(missing, c.describeReissuing(states)...)
	}
	return missing
}

// reloadCABundle waits until every TLS replica has received the CA bundle, and then makes it reload. The certificate that a replica
// presents proves nothing here, since it may be unchanged.
func (c certificatesStep) reloadCABundle(ctx context.Context) error {
	reload := c.run.Profile.Certificates.Reload
	if !c.run.Topology.HasExternalCertificates() || len(reload) == 0 {
		return nil
	}
	done := map[regions.ReplicaID]string{}
	return c.waiter().pollUntil(ctx, waitSpec{
		clusters: []string{c.step.Cluster}, timeout: c.waitTimeout(), pollInterval: certReloadInterval / 10,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			state, err := c.run.observeCluster(ctx, c.step.Cluster)
			if err != nil || state.Certificates == nil {
				return nil, err
			}
			var missing []string
			for _, id := range c.readyTLSReplicas(state) {
				if done[id] == state.Certificates.Trusted {
					continue
				}
				arrived, err := c.run.MountedCertificates.HasCABundle(ctx, id, *state.Certificates)
				if err == nil && arrived {
					err = c.reloadCertificates(ctx, id)
				}
				switch {
				case err != nil:
					missing = append(missing, fmt.Sprintf("pod %s to reload its CA bundle (retrying after an error: %v)", id, err))
				case !arrived:
					missing = append(missing, "pod "+id.String()+" to receive the new CA bundle (this is normal: the kubelet updates "+
						"mounted Secrets within a minute or two)")
				default:
					done[id] = state.Certificates.Trusted
				}
			}
			return missing, nil
		},
	})
}
