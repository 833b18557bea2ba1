package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// MountedCertificateChecker checks which certificate files have reached a replica. A kubelet takes about a minute to update a mounted
// Secret.
type MountedCertificateChecker interface {
	// HasCABundle reports whether a replica has received the CA bundle, even if it has not loaded it yet.
	HasCABundle(ctx context.Context, id regions.ReplicaID, state regions.CertificatesState) (bool, error)
}

// CertificateDistributor distributes the certificates that cert-manager issued to the replicas. Private keys never pass through the engine.
type CertificateDistributor interface {
	// Trust changes the CA bundle of a cluster's replicas, and keeps their certificates.
	Trust(ctx context.Context, cluster string, state regions.CertificatesState) error
	// Distribute distributes the issued certificates to the replicas.
	Distribute(ctx context.Context, cluster string, state regions.CertificatesState) error
	// EraseIssued deletes a Secret that cert-manager populated, or returns why it may not be deleted.
	EraseIssued(ctx context.Context, cluster, name string) (why string, err error)
}

func (c certificatesStep) readyTLSReplicas(state regions.ClusterState) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, id := range planner.ExpectedReplicas(state) {
		if pod := planner.FindPod(state, id); pod != nil && pod.IsUp() && !planner.RunsWithoutTLS(c.run.Topology, state, *pod) {
			out = append(out, id)
		}
	}
	return out
}

// unreadyTLSReplicas returns the other running replicas, if the profile has a reload command.
func (c certificatesStep) unreadyTLSReplicas(state regions.ClusterState) []regions.ReplicaID {
	return replicas.IDs(replicas.WithReadReplicas(state), func(r replicas.Replica) bool {
		return r.RunsDatabase() && !r.IsUp() && len(c.run.Profile.Certificates.Reload) > 0 && !c.run.plan.Lifecycle().IsNew() &&
			!planner.RunsWithoutTLS(c.run.Topology, state, *r.Pod)
	})
}

// waitForSecretPropagation waits until the replicas of all clusters have received their files, if they must reload at the same time.
// Replicas that have reloaded reject those that have not.
func (c certificatesStep) waitForSecretPropagation(ctx context.Context) error {
	if !c.step.Payload.Together || len(c.run.Profile.Certificates.Reload) == 0 {
		return nil
	}
	return c.waiter().pollUntil(ctx, waitSpec{
		clusters: c.run.activeClusters(), timeout: c.waitTimeout(), pollInterval: certReloadInterval / 10,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			v, err := c.run.observeAll(ctx, c.run.activeClusters())
			if err != nil {
				return nil, err
			}
			var missing []string
			for _, cluster := range c.run.activeClusters() {
				state := v.states[cluster]
				if current := state.Certificates; current == nil || current.Generation < c.step.Payload.Generation {
					missing = append(missing, "the certificates in "+cluster+" to be updated")
					continue
				}
				for _, id := range c.readyTLSReplicas(state) {
					if arrived, err := c.run.MountedCertificates.HasCABundle(ctx, id, *state.Certificates); err != nil {
						missing = append(missing, fmt.Sprintf("pod %s to receive its new certificate (retrying after an error: %v)", id,
							err))
					} else if !arrived {
						missing = append(missing, "pod "+id.String()+" to receive its new certificate (this is normal: the kubelet "+
							"updates mounted Secrets within a minute or two)")
					}
				}
			}
			return missing, nil
		},
	})
}

// hasUnverifiedCertificates reports whether no run has confirmed yet that the replicas present their current certificates.
func (c certificatesStep) hasUnverifiedCertificates(v clusterSnapshot) bool {
	return v.states[c.step.Cluster].Stored.Trust.Unproven != ""
}

// markCertificatesUnverified is called before new certificates are written, so that the next run verifies them after a crash. It does
// nothing while no replica serves, as during an installation.
func (c certificatesStep) markCertificatesUnverified(ctx context.Context, v clusterSnapshot) error {
	if len(c.readyTLSReplicas(v.states[c.step.Cluster])) == 0 {
		return nil
	}
	return c.run.updateTrustRecord(ctx, c.step.Cluster, func(r *regions.TrustRecord) { r.Unproven = cmp.Or(r.Unproven, c.run.Run) })
}

// markCertificatesVerified records the replicas' CA bundle, now that they present their new certificates.
func (c certificatesStep) markCertificatesVerified(ctx context.Context, trusted string) error {
	return c.run.updateTrustRecord(ctx, c.step.Cluster, func(r *regions.TrustRecord) {
		*r = regions.TrustRecord{Trusted: trusted}
	})
}

// recordTrustedCAs records the CA bundle of clusters whose certificates an earlier version of quorate issued. After a failure, the next
// run retries.
func (x *planExecution) recordTrustedCAs(ctx context.Context) {
	for _, cluster := range x.activeClusters() {
		if trusted := x.Trusted[cluster]; trusted != "" {
			err := x.updateTrustRecord(ctx, cluster, func(r *regions.TrustRecord) { r.Trusted = trusted })
			if err != nil && ctx.Err() == nil {
				x.emitEvent(Event{
					Type: EventNote, Cluster: cluster, Message: fmt.Sprintf("cannot record in %s which CAs its replicas trust; the run "+
						"continues: %s", cluster, describeClusterError(err)),
				})
			}
		}
	}
}

// updateTrustRecord does nothing if the state ConfigMap does not exist yet; the step that creates it adds this entry.
func (x *planExecution) updateTrustRecord(ctx context.Context, cluster string, edit func(*regions.TrustRecord)) error {
	err := x.State.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
		if !r.Exists {
			return errNoStateConfigMap
		}
		edit(&r.Trust)
		return nil
	})
	if errors.Is(err, errNoStateConfigMap) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot record which CAs the replicas in %s trust: %w", cluster, err)
	}
	return nil
}
