package condition

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/regions"
)

func sayWrong(f Facts) (what, next string) {
	return "this status may describe the wrong clusters or database: " + strings.TrimSuffix(f.Wrong, "."), ""
}

func sayUnknown(f Facts) (what, next string) {
	return "all clusters are unreachable", reach(f)
}

func reach(f Facts) string {
	return "check the API server with `kubectl --context " + f.Silent[0].Context + " get --raw /readyz`"
}

func sayNotInstalled(Facts) (what, next string) {
	return "the database is not installed in any cluster", "run `quorate apply` to install it"
}

func sayNoQuorum(f Facts) (what, next string) {
	if f.NoWorkloads {
		return "the database is not running: its StatefulSets and pods were deleted in all clusters, for example by `quorate destroy`",
			"run `quorate plan` to see how to start it again, or `quorate destroy --delete-data NAME` to delete its data too"
	}
	return "the database has no quorum: " + f.reasons(), f.remedy()
}

func sayDataGoes(f Facts) (what, next string) {
	return f.Lost, "run `quorate plan` for recovery steps"
}

func sayExposed(f Facts) (what, next string) {
	promise := f.Promise
	if f.Run != nil {
		promise = f.WhileUpdating
	}
	text := fmt.Sprintf("the database no longer tolerates the loss of a %s: %s", promise, f.reasons())
	if len(f.Down)+len(f.Replace)+len(f.Evacuated) == 0 { // nothing has failed, so the goal may never have been met
		text = fmt.Sprintf("the database does not tolerate the loss of a %s: %s", promise, f.reasons())
	}
	if f.Run != nil {
		text += "; the current run is waiting for fault tolerance to recover"
	}
	return text, f.remedy()
}

func saySilent(f Facts) (what, next string) {
	var names []string
	n, whose, noun := 0, "its", "cluster "
	for _, s := range f.Silent {
		names, n = append(names, s.Cluster), n+s.Replicas
	}
	if len(names) > 1 {
		whose, noun = "their", "clusters "
	}
	text := noun + enumerate(names, "is unreachable", "are unreachable")
	switch {
	case !f.HasData:
		return text, reach(f)
	case !f.MayFail.Available():
		text += fmt.Sprintf("; with %s counted as down, the database has no quorum", replicas(whose, n))
	default:
		text += fmt.Sprintf("; with %s counted as down, the database %s", replicas(whose, n), tolerance(f.MayFail))
	}
	if len(f.Down) > 0 {
		text += "; " + f.down()
	}
	if f.Restorations != "" {
		return text, f.restore()
	}
	return text, reach(f)
}

func sayDown(f Facts) (what, next string) {
	return f.down() + "; the database " + tolerance(f.MayFail), f.remedy()
}

func sayEvacuated(f Facts) (what, next string) {
	e := f.Evacuated[0]
	text := fmt.Sprintf("region %s was evacuated at %s", e.Region, When(e.Since, f.Now))
	if f.HasData {
		text += "; the database " + tolerance(f.MayFail)
	}
	return text, "run `quorate region restore " + e.Region + "` to start its replicas again"
}

func sayOther(f Facts) (what, next string) {
	return fmt.Sprintf("%s, but %s", f.ready(), f.Other), ""
}

func sayPaused(f Facts) (what, next string) {
	return f.ready() + "; " + f.Paused, "run `quorate resume` to let runs continue"
}

func sayOutdated(f Facts) (what, next string) {
	switch {
	case f.Outdated > 0:
		return fmt.Sprintf("%d/%d replicas run an outdated pod template", f.Outdated, f.Wanted), "run `quorate apply` to update them"
	case len(f.Missing) > 0:
		return f.missing(), "run `quorate apply` to start the missing replicas"
	}
	return f.ready(), "run `quorate plan` to see the pending changes"
}

func sayUnseen(f Facts) (what, next string) {
	return f.ready() + "; " + tolerance(f.MayFail) + "; " + f.NotLookedAt, ""
}

func sayWell(f Facts) (what, next string) {
	text := f.ready()
	if f.MayFail.Strongest() != regions.FailureNone {
		text += "; " + tolerance(f.MayFail)
	}
	return text, ""
}

func (f Facts) ready() string { return fmt.Sprintf("%d/%d replicas ready", f.Ready, f.Wanted) }

// tolerance returns a verb phrase for the largest failure that the database tolerates.
func tolerance(e regions.Exposure) string {
	if strongest := e.Strongest(); strongest != regions.FailureNone {
		return "tolerates the loss of one " + string(strongest)
	}
	return "tolerates no further failure"
}

func (f Facts) restore() string { return "restore the evacuated replicas with " + f.Restorations }

// reasons explains why the fault tolerance is reduced.
func (f Facts) reasons() string {
	var out []string
	for _, e := range f.Evacuated {
		out = append(out, "region "+e.Region+" is evacuated")
	}
	if len(f.Missing) > 0 {
		out = append(out, f.missing())
	}
	if len(f.Down) > 0 {
		out = append(out, f.down())
	}
	for _, r := range []*Run{f.Run, f.Left} {
		if r != nil && r.Now != "" {
			out = append(out, r.Now)
		}
	}
	if len(out) > 0 {
		return strings.Join(out, ", and ")
	}
	text := "all replicas are ready, but they are spread over too few nodes, zones or regions"
	if f.Rule != "" {
		text += " (based on " + f.Rule + ")"
	}
	return text
}

const shownDown = 2

// down names the replicas that are down, with the time and reason if they are known.
func (f Facts) down() string {
	var names []string
	first := time.Time{}
	for _, d := range f.Down {
		names = append(names, d.Replica)
		if !d.Since.IsZero() && (first.IsZero() || d.Since.Before(first)) {
			first = d.Since
		}
	}
	if more := len(names) - shownDown; more > 1 {
		names = append(names[:shownDown], fmt.Sprintf("%d more", more))
	}
	text := enumerate(names, "is down", "are down")
	if !first.IsZero() {
		text = enumerate(names, "has", "have") + " been down since " + When(first, f.Now)
	}
	if why := f.Down[0].Why; len(f.Down) == 1 && why != "" {
		text += " (" + regions.InLine(why) + ")"
	}
	return text
}

func (f Facts) missing() string {
	var out []string
	for _, m := range f.Missing {
		out = append(out, fmt.Sprintf("%s has %d of %d replicas", m.Cluster, m.Have, m.Wanted))
	}
	if more := len(out) - shownDown; more > 1 {
		out = append(out[:shownDown], fmt.Sprintf("%d more clusters are missing replicas", more))
	}
	return strings.Join(out, ", ")
}

// remedy returns the next step for replicas that are down.
func (f Facts) remedy() string {
	switch {
	case f.Run != nil:
		return "" // the run waits until it can continue
	case f.Restorations != "":
		return f.restore()
	case f.List != nil && f.List.Missing:
		return "run `quorate apply` to recreate the missing member list ConfigMap"
	case f.replacing():
		return f.Replace[0].Next
	case f.Left != nil && f.Left.Moves:
		return f.Left.next()
	case f.leftVolumes():
		return f.Volumes.Next
	case f.WayBack:
		return "run `quorate rollback` to revert the failed run. To continue instead, fix the cause and " + f.Left.next()
	case f.Left != nil:
		return "fix the cause, then " + f.Left.next()
	case len(f.Down) == 1 && f.Down[0].Hangs:
		return "if the replica is stuck, run `quorate restart " + f.Down[0].Replica + "`"
	}
	if look := f.look(); look != "" {
		return "find the cause with `" + look + "`"
	}
	return "run `quorate plan` to see the proposed repair"
}

// look returns a command that shows why replicas are down, unless some are missing or outdated, which a run can fix. It prefers a replica
// that is not running, because that may be why the others are not ready.
func (f Facts) look() string {
	if len(f.Missing)+f.Outdated > 0 || len(f.Down) == 0 {
		return ""
	}
	return f.Down[max(0, slices.IndexFunc(f.Down, func(d Down) bool { return !d.Hangs }))].Look
}

func enumerate(names []string, one, more string) string {
	if len(names) == 1 {
		return names[0] + " " + one
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " and " + names[last] + " " + more
}

func replicas(whose string, n int) string {
	if n == 1 {
		return whose + " replica"
	}
	return fmt.Sprintf("%s %d replicas", whose, n)
}
