package fleet

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/regions"
)

// invariants checks the safety invariants, which must hold at every event whatever fails.
type invariants struct {
	*Fleet
	violations        []string
	downBy            map[regions.ReplicaID]string // the cause of deletion of each replica that is down
	order             []regions.ReplicaID          // the serving replicas that runs took down
	lastForeignChange time.Time                    // the last disruption that no run caused
	allUpSince        time.Time                    // zero while a replica is down
	took              string
	mostDown          int // the most replicas that were down at once
	hasGate           bool
}

// somebody is the lastWriter of a StatefulSet that was not written by a run.
const somebody = "somebody"

func newInvariants(f *Fleet) invariants {
	return invariants{Fleet: f, downBy: map[regions.ReplicaID]string{}, hasGate: true}
}

func (i *invariants) violation(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	i.logf("VIOLATION %s", text)
	i.violations = append(i.violations, text)
}

// observeHealth updates which replicas are down, and since when all have been up.
func (i *invariants) observeHealth() {
	i.countDown()
	i.mostDown = max(i.mostDown, i.down)
	i.service.count()
	for id := range i.downBy {
		if !slices.Contains(i.clusters[id.Cluster].fallen, id) {
			delete(i.downBy, id)
		}
	}
	switch {
	case i.down > 0:
		i.allUpSince = time.Time{}
	case i.allUpSince.IsZero():
		i.allUpSince = i.now()
	}
}

// takenDown checks the invariants of a disruption against the actual state.
func (i *invariants) takenDown(p *pod, why string) {
	if p.lastWriter == somebody {
		why = "hand"
	}
	if why == "hand" {
		i.lastForeignChange = i.now()
	}
	if i.downBy[p.id] == "" && p.up() {
		i.downBy[p.id] = why
	}
	if why != "hand" && i.database.initialised {
		i.checkDisk(p)
	}
	if why == "hand" || !i.database.initialised || !p.up() {
		return
	}
	i.checkBudget(p)
	// An external disruption after the decision may delay the controller, but does not stop it.
	quiet := i.lastForeignChange.Before(p.lastWritten.Add(-2 * time.Second))
	if under := slices.DeleteFunc(i.database.underReplicated(i.now()), i.isMissed); quiet && i.hasGate && len(under) > 0 {
		i.violation("%s was taken down while ranges were under-replicated", p.id)
	}
	i.checkHalfway(p)
	i.checkNode(p)
	i.checkSoak(p)
	i.played.checkTakenDown(p)
	i.checkQuorum(p)
	i.order = append(i.order, p.id)
	i.took = p.lastWriter
}

// checkBudget counts only the replicas that runs have taken down.
func (i *invariants) checkBudget(p *pod) {
	others := 0
	for id, by := range i.downBy {
		if id != p.id && by != "hand" {
			others++
		}
	}
	if budget := i.topology.Spec.Rollout.MaxUnavailable; others+1 > budget {
		i.violation("%s was taken down while a run had already taken down %d other replicas", p.id, others)
	}
}

func (i *invariants) isMissed(id regions.ReplicaID) bool {
	return i.isAway(id) || i.clusters[id.Cluster].record.Evacuations[id.Cluster].On
}

// checkQuorum checks that the remaining members form a quorum while some are unreachable, even if their pods are ready.
func (i *invariants) checkQuorum(p *pod) {
	left := slices.DeleteFunc(i.database.reached(), func(id regions.ReplicaID) bool { return id == p.id })
	if (len(i.database.cut) > 0 || i.anyAway()) && len(left) <= i.played.size()/2 {
		i.violation("%s was taken down, and the remaining %d members do not form a quorum", p.id, len(left))
	}
}

// checkSoak checks that, within one run, all replicas have stayed up for the soak time since the last disruption.
func (i *invariants) checkSoak(p *pod) {
	n := len(i.order)
	if n == 0 || i.took != p.lastWriter {
		return
	}
	soak := i.topology.Spec.Rollout.SoakDuration()
	if n <= i.topology.Spec.Rollout.Canary.Replicas && i.lastForeignChange.IsZero() && !p.given { // disruptionOrder omits a removed member
		soak = i.topology.Spec.Rollout.Canary.SoakDuration()
	}
	if i.since(i.lastForeignChange) < 2*time.Minute+soak {
		return // the check does not apply soon after an external disruption
	}
	if i.allUpSince.IsZero() || i.since(i.allUpSince) < soak {
		i.violation("%s was taken down before the soak time of %s had elapsed", p.id, soak)
	}
}

// permitted checks that a write is made under the lock and was journaled first.
func (r *run) permitted(cluster, op string) {
	r.locks(cluster, op)
	for _, e := range r.open {
		if e.Cluster == cluster || e.Cluster == "" || r.steps[e.Step].Traits().Everywhere {
			return
		}
	}
	r.violation("%s in %s was not written to the journal first", op, cluster)
}

// decided checks a disruptive write against the reads that it was based on. They must be fresh, cover every cluster, and leave room
// within maxUnavailable.
func (r *run) decided(cluster, op string, targets []regions.ReplicaID) {
	if !r.database.initialised || len(targets) == 0 {
		return
	}
	if len(targets) > 1 {
		r.violation("%s restarts several replicas at once: %v", op, targets)
	}
	intent, found := r.lastIntent(cluster)
	if !found {
		r.violation("%s was not written to the journal first", op)
		return
	}
	others, mending := 0, true // the target and all other down replicas fail to start
	named := false             // the user named the target, which is down
	for _, name := range r.present() {
		seen, ok := r.basis(intent, name, op)
		if !ok {
			continue
		}
		down, failing := seen.without(targets[0])
		others, mending = others+down, mending && failing
		if name == targets[0].Cluster {
			named = restartsDownReplica(r.steps[intent.Step], slices.Contains(seen.down, targets[0]))
			mending = mending && seen.failing[targets[0]]
		}
	}
	if !mending && !named && others+len(targets) > r.topology.Spec.Rollout.MaxUnavailable {
		r.violation("%s was allowed although %d other replicas were observed to be down", op, others)
	}
}

// restartsDownReplica reports whether a step may restart its target while other replicas are down, because the target is down too.
func restartsDownReplica(step planner.Step, seenDown bool) bool {
	// A snapshot omits the replicas of a deleted StatefulSet, so the plan says whether the target was down.
	wasDown := step.Traits().Orphans && step.Payload.Condition == planner.ConditionRunning
	// Cancelling a removal restarts drained members, which hold no data.
	cancels := step.Traits().News == regions.ChangeRecalled
	return (step.Traits().Named || cancels) && (wasDown || seenDown)
}

// without returns how many replicas other than target are down, and whether all down replicas fail to start.
func (p picture) without(target regions.ReplicaID) (down int, failing bool) {
	failing = true
	for _, id := range p.down {
		failing = failing && p.failing[id]
		if id != target {
			down++
		}
	}
	return down, failing
}

// basis returns the snapshot of a cluster that a write was based on, and reports a violation if it is missing or stale.
func (r *run) basis(intent journal.Entry, cluster, op string) (picture, bool) {
	version, err := strconv.Atoi(intent.Seen[cluster]["pods"])
	if err != nil {
		r.violation("%s was allowed without reading cluster %s", op, cluster)
		return picture{}, false
	}
	if version < r.oldestUsable[cluster] {
		r.violation("%s was allowed based on a stale read of cluster %s (resourceVersion %d < %d)", op, cluster, version,
			r.oldestUsable[cluster])
	}
	return r.clusters[cluster].history[version], true
}

// settledSet returns the StatefulSet whose update must be complete when a step finishes, or nil.
func (r *run) settledSet(step planner.Step) *set {
	if step.Payload.Condition != planner.ConditionSettled {
		return nil
	}
	return r.clusters[step.Cluster].sets[step.Payload.Pool]
}

// grown checks that a replica is added only if none was observed to be down, unless the step recreates a missing one. A member counts
// from the moment it is registered with the database.
func (r *run) grown(cluster, op string) {
	intent, found := r.lastIntent(cluster)
	step := r.steps[intent.Step]
	if !r.database.initialised || !found || r.installs || r.restarts(intent) || step.Payload.Missing || step.Payload.Replaces {
		return
	}
	for _, name := range r.present() {
		version, _ := strconv.Atoi(intent.Seen[name]["pods"])
		down := slices.DeleteFunc(slices.Clone(r.clusters[name].history[version].down), func(id regions.ReplicaID) bool {
			return step.Traits().Counts && slices.Contains(step.Payload.Targets, id) || slices.Contains(r.removes, id)
		})
		if version == 0 || len(down) > 0 {
			r.violation("%s was allowed although %v was observed to be down in cluster %s", op, down, name)
		}
	}
}

// restarts reports whether the database was down when the run began, the step reverts a drill, or the step recreates the StatefulSet.
func (r *run) restarts(intent journal.Entry) bool {
	step := r.steps[intent.Step]
	return (r.stood || r.returns) && step.Payload.Together || step.Traits().Orphans
}

// ended checks that a replica serves when the step that updated or added it finishes.
func (r *run) ended(e journal.Entry) {
	step := r.steps[e.Step]
	if e.Event == journal.StepFailed || !r.database.initialised || r.since(r.lastForeignChange) < time.Minute {
		return
	}
	if set := r.settledSet(step); set != nil && set.current != set.update {
		r.violation("%s of %s while %s is the current revision, not %s", e.Event, e.Step, set.current, set.update)
	}
	if t := step.Traits(); step.Payload.Condition != planner.ConditionReady || t.Replicas != planner.Adds && !t.Renews {
		return
	}
	for _, id := range step.Payload.Targets {
		p := r.clusters[id.Cluster].pods[id.Pod()]
		if p == nil || !p.servesAfter(step) {
			r.violation("%s of %s while %s is not serving at the latest revision", e.Event, e.Step, id)
		}
	}
}

// servesAfter reports whether the pod serves, has its DNS record and runs the newest template. A replica that was restored unchanged, or
// had to join before an update, may run an older one.
func (p *pod) servesAfter(step planner.Step) bool {
	return p.up() && (p.revision == p.update || step.Payload.Missing || step.Traits().Counts) && p.database.published[p.name()] == p.ip
}

func (r *run) lastIntent(cluster string) (journal.Entry, bool) {
	e, found := r.intents[cluster]
	return e, found
}
