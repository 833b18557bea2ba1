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

// invariants are the rules for every event, whatever fails.
type invariants struct {
	*Fleet
	violations        []string
	downBy            map[regions.ReplicaID]string // who took down what is down now
	order             []regions.ReplicaID          // what runs took down while it served, in order
	lastForeignChange time.Time                    // when somebody else last disturbed something
	allUpSince        time.Time                    // zero while something is down
	took              string                       // the run that took down the last one
	mostDown          int                          // the most that were ever down at once
	hasGate           bool                         // the profile has a gate
}

// somebody is the last writer of a set that was written by none of our runs.
const somebody = "somebody"

func newInvariants(f *Fleet) invariants {
	return invariants{Fleet: f, downBy: map[regions.ReplicaID]string{}, hasGate: true}
}

func (i *invariants) violation(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	i.logf("VIOLATION %s", text)
	i.violations = append(i.violations, text)
}

// observeHealth keeps account of which replicas are down, and since when all are up.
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

// takenDown checks the rules of a disruption against what is true at that moment.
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
	// A disturbance by somebody else after the decision may delay the controller, but does not stop it.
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

// checkBudget counts what runs have taken down, and not what others have.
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

// isMissed tells whether nobody counts on a replica now: its node is lost, or its region was evacuated.
func (i *invariants) isMissed(id regions.ReplicaID) bool {
	return i.isAway(id) || i.clusters[id.Cluster].record.Evacuations[id.Cluster].On
}

// checkQuorum checks that no member is taken down without which the others are no quorum, while some are out of reach,
// whatever their pods say.
func (i *invariants) checkQuorum(p *pod) {
	left := slices.DeleteFunc(i.database.reached(), func(id regions.ReplicaID) bool { return id == p.id })
	if (len(i.database.cut) > 0 || i.anyAway()) && len(left) <= i.played.size()/2 {
		i.violation("%s was taken down, and the remaining %d members do not form a quorum", p.id, len(left))
	}
}

// checkSoak checks that, within one run, all replicas have stayed up for the soak since the last one was taken down.
func (i *invariants) checkSoak(p *pod) {
	n := len(i.order)
	if n == 0 || i.took != p.lastWriter {
		return
	}
	soak := i.topology.Spec.Rollout.SoakDuration()
	if n <= i.topology.Spec.Rollout.Canary.Replicas && i.lastForeignChange.IsZero() && !p.given { // order lacks a member that had left
		soak = i.topology.Spec.Rollout.Canary.SoakDuration()
	}
	if i.since(i.lastForeignChange) < 2*time.Minute+soak {
		return // somebody else's disturbance has rules of its own
	}
	if i.allUpSince.IsZero() || i.since(i.allUpSince) < soak {
		i.violation("%s was taken down before the soak time of %s had elapsed", p.id, soak)
	}
}

// permitted checks the rules of a write that changes something: the run has the lock, and an intent in the journal.
func (r *run) permitted(cluster, op string) {
	r.locks(cluster, op)
	for _, e := range r.open {
		if e.Cluster == cluster || e.Cluster == "" || r.steps[e.Step].Traits().Everywhere {
			return
		}
	}
	r.violation("%s in %s was not written to the journal first", op, cluster)
}

// decided checks the rules of a disruptive write against the picture on which it was decided: that must be fresh and
// complete, and show nobody else down.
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
	others, mending := 0, true // mending: the target and all others down fail to start
	named := false             // a person named the target, which is down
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
	// A picture has no replicas of a deleted StatefulSet: the plan says that the target was down.
	wasDown := step.Traits().Orphans && step.Payload.Condition == planner.ConditionRunning
	// Cancelling a removal restarts drained members, which hold no data.
	cancels := step.Traits().News == regions.ChangeRecalled
	return (step.Traits().Named || cancels) && (wasDown || seenDown)
}

// without returns how many replicas are down besides one, and whether all that are down fail to start.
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

// basis returns the picture of a cluster on which a write was decided; false: there was none. It must be fresh.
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

// settledSet returns the set whose update had to be complete before a step ended; nil: there is none.
func (r *run) settledSet(step planner.Step) *set {
	if step.Payload.Condition != planner.ConditionSettled {
		return nil
	}
	return r.clusters[step.Cluster].sets[step.Payload.Pool]
}

// grown checks that a replica is added only if none was down in the picture. One that is missing may come back even
// then. A database that is told of a new member has it from that moment on.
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

// restarts tells whether a step may start many replicas at once: the database did not serve when the run began, a
// drill took them away, or they ended while the step had their set deleted.
func (r *run) restarts(intent journal.Entry) bool {
	step := r.steps[intent.Step]
	return (r.stood || r.returns) && step.Payload.Together || step.Traits().Orphans
}

// ended checks that a step which updated or added a replica ends with that replica serving.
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

// servesAfter tells whether the pod is as the step should leave it: it serves, its name is answered, and it has the
// newest template unless it was brought back as it was, or had to be let in before an update.
func (p *pod) servesAfter(step planner.Step) bool {
	return p.up() && (p.revision == p.update || step.Payload.Missing || step.Traits().Counts) && p.database.published[p.name()] == p.ip
}

func (r *run) lastIntent(cluster string) (journal.Entry, bool) {
	e, found := r.intents[cluster]
	return e, found
}
