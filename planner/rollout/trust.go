package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// CertificateFiles tells which files have reached a replica. A kubelet takes up to a minute or so to bring a changed
// Secret into a pod that runs.
type CertificateFiles interface {
	// Arrived tells whether a replica has received the files that say whom it is to trust, whether it has read them or
	// not.
	Arrived(ctx context.Context, id regions.ReplicaID, state regions.CertificatesState) (bool, error)
}

// HandingOn gives replicas what cert-manager issued for them. No key ever passes through the engine.
type HandingOn interface {
	// Trust changes whom the replicas of a cluster trust. They keep the certificates that they have.
	Trust(ctx context.Context, cluster string, given regions.CertificatesState) error
	// HandOn gives them the certificates that were issued.
	HandOn(ctx context.Context, cluster string, given regions.CertificatesState) error
	// EraseIssued deletes a Secret of a cluster that cert-manager filled. If that may not be deleted, it says why.
	EraseIssued(ctx context.Context, cluster, name string) (why string, err error)
}

// certified are the replicas of a cluster that serve with certificates.
func (c certificatesStep) certified(state regions.ClusterState) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, id := range planner.Expected(state) {
		if pod := planner.FindPod(state, id); pod != nil && pod.Up() && !planner.RunsInsecurely(c.Topology, state, *pod) {
			out = append(out, id)
		}
	}
	return out
}

// arrive waits until all replicas have received their files, if those of all clusters have to read them at the same
// moment: replicas that have read them refuse those that have not.
func (c certificatesStep) arrive(ctx context.Context) error {
	if !c.step.Payload.Together || c.Files == nil || len(c.Profile.Certificates.Reload) == 0 {
		return nil
	}
	return c.waits().poll(ctx, wait{
		clusters: c.clusters(), deadline: c.timeout(), recheck: reloadsApart / 10,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			v := c.observeAll(ctx, c.clusters())
			missing := v.silent(c.clusters())
			for _, cluster := range c.clusters() {
				state := v.states[cluster]
				if present := state.Certificates; present == nil || present.Generation < c.step.Payload.Generation {
					missing = append(missing, "the certificates in "+cluster+" to be updated")
					continue
				}
				for _, id := range c.certified(state) {
					if arrived, err := c.Files.Arrived(ctx, id, *state.Certificates); err != nil {
						missing = append(missing, fmt.Sprintf("pod %s to receive its new certificate (%v)", id, err))
					} else if !arrived {
						missing = append(missing, "pod "+id.String()+" to receive its new certificate (the kubelet updates mounted "+
							"Secrets within a minute or two)")
					}
				}
			}
			return missing, nil
		},
	})
}

// unproven tells whether no run has seen yet that the replicas show the certificates that they were given.
func (c certificatesStep) unproven(v view) bool {
	return v.states[c.step.Cluster].Record.Trust.Unproven != ""
}

// doubt records that replicas are about to get certificates, so that after a crash the next run makes sure that they
// show them. In an installation no replica serves yet that could show former ones.
func (c certificatesStep) doubt(ctx context.Context, v view) error {
	if len(c.certified(v.states[c.step.Cluster])) == 0 {
		return nil
	}
	return c.updateTrustRecord(ctx, c.step.Cluster, func(r *regions.TrustRecord) { r.Unproven = cmp.Or(r.Unproven, c.Run) })
}

// prove records whom the replicas trust, now that they show what they were given.
func (c certificatesStep) prove(ctx context.Context, trusted string) error {
	return c.updateTrustRecord(ctx, c.step.Cluster, func(r *regions.TrustRecord) {
		*r = regions.TrustRecord{Trusted: trusted}
	})
}

// recordTrustedCAs records whom the replicas trust if an earlier version of quorate gave them their certificates. If that fails
// in a cluster, the next run does it.
func (x *execution) recordTrustedCAs(ctx context.Context) {
	for _, cluster := range x.clusters() {
		if trusted := x.Trusted[cluster]; trusted != "" {
			err := x.updateTrustRecord(ctx, cluster, func(r *regions.TrustRecord) { r.Trusted = trusted })
			if err != nil && ctx.Err() == nil {
				x.emit(Event{
					Type: EventNote, Cluster: cluster, Message: fmt.Sprintf("cannot record in %s which CAs its replicas trust; the run "+
						"continues: %s", cluster, reason(err)),
				})
			}
		}
	}
}

// updateTrustRecord changes that part of a cluster's record. If there is no record yet, it does nothing: the step that makes the
// record adds this part.
func (x *execution) updateTrustRecord(ctx context.Context, cluster string, edit func(*regions.TrustRecord)) error {
	err := x.Records.Update(ctx, cluster, func(r *regions.Record) error {
		if !r.Exists {
			return errNoRecord
		}
		edit(&r.Trust)
		return nil
	})
	if errors.Is(err, errNoRecord) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot record which CAs the replicas in %s trust: %w", cluster, err)
	}
	return nil
}
