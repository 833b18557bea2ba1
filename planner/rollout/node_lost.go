package rollout

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// lostNodeCheckInterval is how often a wait for a replica reads the nodes, which are not watched.
const lostNodeCheckInterval = time.Minute

// hintIfNodeIsLost is for a pod that does not terminate, if the nodes cannot be read.
const hintIfNodeIsLost = "if the pod's node is lost, follow the runbook (`quorate explain runbooks/lost-node`), then re-run the command"

// lostNodeDetector ends a wait for a replica whose node is lost, so that the run releases the lock.
type lostNodeDetector struct {
	run  *planExecution
	step planner.Step
	next time.Time // of the next read; zero before the first call
}

// check finds the awaited replicas in the wait's messages, since every wait names what it waits for. The watch has the nodes as they were
// when it connected.
func (d *lostNodeDetector) check(ctx context.Context, watched clusterSnapshot, missing []string) error {
	isFirst, now := d.next.IsZero(), d.run.Now()
	stopsReadReplica := d.step.Payload.ReadReplica && d.step.Traits().Replicas == planner.EffectStops // such a step continues by itself
	if stopsReadReplica || !isFirst && now.Before(d.next) {
		return nil
	}
	d.next = now.Add(lostNodeCheckInterval)
	for _, state := range watched.sortedStates() {
		awaited := lists.Filter(awaitedReplicas(state, missing), func(id regions.ReplicaID) bool {
			return !isFirst || regions.FindLostNode(state, id) != nil
		})
		if len(awaited) == 0 {
			continue
		}
		fresh := d.run.observeReachable(ctx, []string{state.Cluster}).states[state.Cluster]
		for _, id := range awaited {
			if node := regions.FindLostNode(fresh, id); node.MayRunPods() || node.NeedsUser() && !d.isReplacing(fresh, id) {
				return hintedError{
					fmt.Errorf("stopped waiting for %s, because %s [lost-node]", id, node),
					planner.LostNodeHint(d.run.Topology, id, node) + ". Afterwards, re-run the command",
				}
			}
		}
	}
	return nil
}

// isReplacing reports whether the run stops the replica or releases its volume, and so needs only its pod to terminate. A replacement
// needs the replica again once the old volume is gone.
func (d *lostNodeDetector) isReplacing(state regions.ClusterState, id regions.ReplicaID) bool {
	change := state.Stored.MembershipChangeOf(id)
	hasOldVolume := change != nil &&
		slices.ContainsFunc(change.Disks, func(volume regions.RetainedVolumeRef) bool { return volume.FindPVC(state) != nil })
	return slices.ContainsFunc(d.run.plan.Steps, func(s planner.Step) bool {
		t, isAhead := s.Traits(), d.run.stepNumbers[s.ID] > d.run.stepNumbers[d.step.ID]
		return (t.RetainsVolumes || t.Destroys || t.MovesVolumes || t.Replicas == planner.EffectStops) &&
			(!s.Payload.Replaces || isAhead || hasOldVolume) &&
			(slices.Contains(s.Payload.Targets, id) || len(s.Payload.Targets) == 0 && s.Cluster == id.Cluster)
	})
}

// awaitedReplicas returns the replicas that the messages name. A PVC is deleted only after its pod.
func awaitedReplicas(state regions.ClusterState, messages []string) []regions.ReplicaID {
	ids := append(planner.ExpectedReplicas(state), lists.Map(state.AllPods(), func(p regions.PodState) regions.ReplicaID {
		return p.ID
	})...)
	all := strings.Join(messages, "\n")
	return lists.Filter(ids, func(id regions.ReplicaID) bool {
		if !strings.Contains(all, id.String()) && !strings.Contains(all, id.Pod()+" in "+id.Cluster) {
			return false // compiling an expression for every replica is slow
		}
		named := `(^|\s)` + regexp.QuoteMeta(id.String()) + `\b|^PVC \S+-` + regexp.QuoteMeta(id.Pod()+" in "+id.Cluster+" to be deleted")
		return slices.ContainsFunc(messages, regexp.MustCompile(named).MatchString)
	})
}
