package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// shrinkStep terminates a pool's highest replica, which is no longer a member, and retains its volumes.
type shrinkStep struct{ stepBase }

func (s shrinkStep) target() regions.ReplicaID { return s.step.Payload.Targets[0] }

func (s shrinkStep) perform(ctx context.Context) error {
	var disks []regions.GivenUp
	aside := keeping{stepBase: s.stepBase}
	err := s.untilFresh(ctx, s.timeout(), func(ctx context.Context, seen view) (err error) {
		if disks, err = s.begin(ctx, seen); err != nil || s.step.Payload.LeaveClaims {
			return err
		}
		aside.disks = disks
		if err := s.endUnmounted(ctx, seen, aside); err != nil {
			return err
		}
		return ifDenied(aside.giveUp(ctx), nextForDeniedShrink)
	})
	if err != nil {
		return err
	}
	if err := s.untilFresh(ctx, s.timeout(), func(ctx context.Context, seen view) error { return s.end(ctx, seen, aside) }); err != nil {
		return ifDenied(err, nextIfDeleteDenied)
	}
	if err := aside.keep(ctx); err != nil {
		return err
	}
	if err := s.unnamed(ctx); err != nil {
		return err
	}
	return s.untilFresh(ctx, s.timeout(), func(ctx context.Context, seen view) error { return s.through(ctx, seen, disks) })
}

// The member is decommissioned by now, so the scale-down can only be finished.
const nextForDeniedShrink = "allow the denied request, then re-run the command. To finish the scale-down without renaming the PVC " +
	"instead, run `quorate apply --keep-pvc-names`"

// endUnmounted scales the StatefulSet down before the PVCs are deleted if no pod has mounted them, and returns a pendingError until then.
// Otherwise they would be removed immediately, and the replica would start as a new member with new PVCs.
func (s shrinkStep) endUnmounted(ctx context.Context, seen view, aside keeping) error {
	id, state := s.target(), seen.states[s.step.Cluster]
	set, pod := planner.FindSet(state, id.Pool), planner.FindPod(state, id)
	switch {
	case set == nil, pod != nil && pod.Node != "" && !pod.Terminating:
	case set.Replicas > *s.step.Payload.Replicas:
		if err := aside.retain(ctx); err != nil {
			return ifDenied(err, nextForDeniedShrink)
		}
		return s.end(ctx, seen, aside)
	case set.ObservedGeneration < set.Generation:
		return notYet("pod " + id.String() + " to terminate")
	}
	return nil
}

// begin first has another region confirm that the replica is no longer a member.
func (s shrinkStep) begin(ctx context.Context, seen view) ([]regions.GivenUp, error) {
	id, state := s.target(), seen.states[s.step.Cluster]
	members, err := s.roster().readElsewhere(ctx, seen, s.step.Region)
	if err != nil {
		return nil, err
	}
	if len(members.Of(id))+len(given(members, state.Record.MoveOf(id))) > 0 {
		return nil, outdated(id.String() + " is still a member of the database")
	}
	if err := s.intend(s.step.Summary, seen); err != nil {
		return nil, err
	}
	var disks []regions.GivenUp
	err = s.noteMove(ctx, id, regions.MoveLeaves, func(m *regions.Move) {
		m.Disks = withDisks(m.Disks, regions.DisksOf(state, id, moment(s.Now())))
		disks = m.Disks
	})
	return ofReplica(state, id, disks), err
}

// end lowers the StatefulSet's replica count, and returns a pendingError until the pod and its PVCs are gone.
func (s shrinkStep) end(ctx context.Context, seen view, aside keeping) error {
	id, state, want := s.target(), seen.states[s.step.Cluster], *s.step.Payload.Replicas
	set, pod := planner.FindSet(state, id.Pool), planner.FindPod(state, id)
	switch {
	case set != nil && set.Replicas > want+1:
		return outdated(fmt.Sprintf("StatefulSet %s/%s now has %d replicas, so this step would terminate several pods at once",
			id.Cluster, id.Pool, set.Replicas))
	case set != nil && set.Replicas > want:
		if err := s.pools().setRollout(ctx, seen, set, want, want); err != nil {
			return err
		}
		return notYet("pod " + id.String() + " to terminate")
	case pod != nil && !pod.Terminating && (pod.Loose != nil || set == nil):
		if err := s.pools().deletePod(ctx, *pod); err != nil {
			return err
		}
		return notYet("pod " + id.String() + " to terminate")
	case pod != nil:
		return notYet("pod " + id.String() + " to terminate")
	}
	return aside.gone(state)
}

// nameGoes is how long a DNS record may outlive its pod before the run warns.
const nameGoes = time.Minute

// unnamed waits until the replica's name no longer resolves, because another pod may get its address.
func (s shrinkStep) unnamed(ctx context.Context) error {
	name, began := dns.ReplicaName(s.Topology, s.target()), s.Now()
	return s.waits().poll(ctx, wait{
		clusters: []string{s.step.Cluster}, deadline: nameGoes + s.timeout(), recheck: nameRecheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			if addresses, err := s.Authority.Lookup(ctx, name); err == nil && len(addresses) == 0 {
				return nil, nil
			}
			if s.Now().Sub(began) < nameGoes {
				return []string{"the DNS record of " + s.target().String() + " to be removed"}, nil
			}
			s.emit(s.stepEvent(EventNote, s.step, "the DNS servers still resolve "+name+". Check the DNS records with `quorate dns "+
				"verify`"))
			return nil, nil
		},
	})
}

// through clears the membership change, unless the StatefulSet created another PVC before it was scaled down.
func (s shrinkStep) through(ctx context.Context, seen view, disks []regions.GivenUp) error {
	id, state := s.target(), seen.states[s.step.Cluster]
	if len(withDisks(disks, regions.DisksOf(state, id, s.Now()))) > len(disks) {
		return outdated("a new PVC was created for " + id.String() + " while the replica was being removed")
	}
	return s.endMove(ctx, id, func(r *regions.Record) {
		if s.step.Payload.LeaveClaims {
			r.Left = withDisks(r.Left, slices.DeleteFunc(slices.Clone(disks), func(d regions.GivenUp) bool { return d.In(state) == nil }))
		}
	})
}

// keeping moves PVs from their original PVCs to retained ones, in an order that never leaves a PV unclaimed or deletes it with its PVC.
type keeping struct {
	stepBase
	disks []regions.GivenUp
}

func (k keeping) retain(ctx context.Context) error {
	return k.each(ctx, "retain the PV of", k.Volumes.Retain)
}

func (k keeping) giveUp(ctx context.Context) error {
	if err := k.retain(ctx); err != nil {
		return err
	}
	return k.each(ctx, "delete", k.Volumes.GiveUp)
}

// gone returns a pendingError while any of the original PVCs exists.
func (k keeping) gone(state regions.ClusterState) error {
	for _, disk := range k.disks {
		if disk.In(state) != nil {
			return notYet("PVC " + regions.InLine(disk.Claim) + " in " + state.Cluster + " to be deleted")
		}
	}
	return nil
}

// keep binds the PVs to new PVCs. It retries on conflicts, because the controllers write these PVs too.
func (k keeping) keep(ctx context.Context) error {
	began := k.Now()
	keep := func(ctx context.Context, _ string, disk regions.GivenUp) error {
		return k.keepIfAllowed(ctx, disk, began)
	}
	return k.waits().poll(ctx, wait{
		clusters: []string{k.step.Cluster}, deadline: k.timeout(), recheck: volumeRecheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			return retryChanged(k.each(ctx, "create a retained PVC for the PV of", keep), k.step.Cluster)
		},
	})
}

// quotaLag is how long a ResourceQuota may still count a PVC that was just deleted.
const quotaLag = 15 * time.Second

// keepIfAllowed tolerates a ResourceQuota or an admission policy that denies the retained PVC. The original PVC is gone, so failing could
// not undo anything and would only block the operation. The PV is retained and recorded, and its claimRef keeps other PVCs from binding.
func (k keeping) keepIfAllowed(ctx context.Context, disk regions.GivenUp, began time.Time) error {
	cluster := k.step.Cluster
	err := k.Volumes.Keep(ctx, cluster, disk)
	if !errors.Is(err, ErrDenied) {
		return err
	}
	if k.Now().Sub(began) < min(quotaLag, k.timeout()/2) {
		return notYet("PVC " + regions.InLine(disk.KeptName()) + " in " + cluster + " to be admitted")
	}
	k.emit(k.stepEvent(EventNote, k.step, fmt.Sprintf("PV %s in %s is retained, but creating a PVC for it failed: %s. To list retained "+
		"PVs, run `quorate volumes`", regions.InLine(disk.Volume), cluster, regions.OneLine(err.Error()))))
	return nil
}

func (k keeping) each(ctx context.Context, what string, do func(context.Context, string, regions.GivenUp) error) error {
	for _, disk := range k.disks {
		claim := "PersistentVolumeClaim/" + regions.InLine(disk.Claim)
		if err := do(ctx, k.step.Cluster, disk); err != nil {
			return fmt.Errorf("cannot %s %s in %s: %w", what, claim, k.step.Cluster, err)
		}
		if err := k.wrote(claim, ""); err != nil {
			return err
		}
	}
	return nil
}

// withDisks takes the PV name from the newer list if a PVC is in both.
func withDisks(earlier, now []regions.GivenUp) []regions.GivenUp {
	out := slices.Clone(earlier)
	for _, disk := range now {
		if i := slices.IndexFunc(out, func(d regions.GivenUp) bool { return d.UID == disk.UID }); i >= 0 {
			out[i].Volume = disk.Volume
			continue
		}
		out = append(out, disk)
	}
	return out
}

// ofReplica filters the recorded volumes, so that a state ConfigMap cannot cause the deletion of another replica's PVC.
func ofReplica(state regions.ClusterState, id regions.ReplicaID, disks []regions.GivenUp) []regions.GivenUp {
	return slices.DeleteFunc(slices.Clone(disks), func(d regions.GivenUp) bool {
		return !regions.ClaimOf(state, regions.ClaimState{Name: d.Claim}, id)
	})
}
