package condition

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/regions"
)

func sayWrong(f Facts) (what, next string) {
	return "What is shown may be about something else: " + strings.TrimSuffix(f.Wrong, "."), ""
}

func sayUnknown(f Facts) (what, next string) {
	return "Nobody knows how it is: no cluster answers", reach(f)
}

// reach is how to find out why a cluster does not answer.
func reach(f Facts) string {
	return "`kubectl --context " + f.Silent[0].Context + " get --raw /readyz` shows why"
}

func sayNotInstalled(Facts) (what, next string) {
	return "Not installed yet: `quorate apply` installs it", ""
}

func sayNoQuorum(f Facts) (what, next string) {
	return "The database has no quorum: " + f.reasons(), f.remedy()
}

func sayDataGoes(f Facts) (what, next string) {
	return f.Lost, "`quorate plan` says what to do"
}

func sayExposed(f Facts) (what, next string) {
	promise := f.Promise
	if f.Run != nil {
		promise = f.WhileUpdating
	}
	text := fmt.Sprintf("A %s can no longer be lost: %s", promise, f.reasons())
	if len(f.Down)+len(f.Replace)+len(f.Evacuated) == 0 { // nothing has failed, so perhaps it never could
		text = fmt.Sprintf("A %s cannot be lost now: %s", promise, f.reasons())
	}
	if f.Run != nil {
		text += "; the run at work waits until it can"
	}
	return text, f.remedy()
}

func saySilent(f Facts) (what, next string) {
	var names []string
	n, whose := 0, "its"
	for _, s := range f.Silent {
		names, n = append(names, s.Cluster), n+s.Replicas
	}
	if len(names) > 1 {
		whose = "their"
	}
	text := enumerate(names, "does not answer", "do not answer")
	switch {
	case !f.HasData:
		return text, reach(f)
	case !f.MayFail.Available():
		text += fmt.Sprintf(", and without %s there is no quorum", replicas(whose, n))
	default:
		text += fmt.Sprintf(": without %s %s", replicas(whose, n), mayFail(f.MayFail))
	}
	if len(f.Down) > 0 {
		text += "; " + f.down()
	}
	if f.Restorations != "" {
		return text, f.Restorations
	}
	return text, reach(f)
}

func sayDown(f Facts) (what, next string) {
	return f.down() + "; " + mayFail(f.MayFail), f.remedy()
}

func sayEvacuated(f Facts) (what, next string) {
	e := f.Evacuated[0]
	text := fmt.Sprintf("Region %s is evacuated since %s", e.Region, When(e.Since, f.Now))
	if f.HasData {
		text += "; " + mayFail(f.MayFail)
	}
	return text, "`quorate region restore " + e.Region + "` brings it back"
}

func sayOther(f Facts) (what, next string) {
	return fmt.Sprintf("%s, but %s", f.ready(), f.Other), ""
}

func sayPaused(f Facts) (what, next string) {
	return f.ready() + ", and " + f.Paused, "`quorate resume` lets runs go on"
}

func sayOutdated(f Facts) (what, next string) {
	switch {
	case f.Outdated > 0:
		return fmt.Sprintf("%d of %d replicas run something older than is wanted", f.Outdated, f.Wanted), "`quorate apply` updates them"
	case len(f.Missing) > 0:
		return f.missing(), "`quorate apply` starts the others"
	}
	return f.ready(), "`quorate plan` shows what a run would do"
}

func sayUnseen(f Facts) (what, next string) {
	return f.ready() + ", and " + mayFail(f.MayFail) + "; " + f.NotLookedAt, ""
}

func sayWell(f Facts) (what, next string) {
	text := "All well: " + f.ready()
	if f.MayFail.Strongest() != regions.FailureNone {
		text += ", and " + mayFail(f.MayFail)
	}
	return text, ""
}

func (f Facts) ready() string { return fmt.Sprintf("%d of %d replicas are ready", f.Ready, f.Wanted) }

// mayFail says what could be lost now.
func mayFail(e regions.Exposure) string {
	if strongest := e.Strongest(); strongest != regions.FailureNone {
		return "any " + string(strongest) + " may fail"
	}
	return "nothing more may fail"
}

// reasons says why less is survived than could be.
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
	text := "all replicas are ready, but not spread widely enough"
	if f.Rule != "" {
		text += ", counted with " + f.Rule
	}
	return text
}

// shownDown is how many replicas are named.
const shownDown = 2

// down names the replicas that are down, and says since when and why as far as that is known.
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
		text += " since " + When(first, f.Now)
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
		out = append(out[:shownDown], fmt.Sprintf("so it is in %d more clusters", more))
	}
	return strings.Join(out, ", ")
}

// remedy is what helps replicas that are down.
func (f Facts) remedy() string {
	switch {
	case f.Run != nil:
		return "" // it waits until it may go on
	case f.Restorations != "":
		return f.Restorations
	case f.List != nil && f.List.Missing:
		return "`quorate apply` writes the list of members, which is missing"
	case f.replacing():
		return f.Replace[0].Next
	case f.Left != nil && f.Left.Moves:
		return f.Left.next()
	case f.leftVolumes():
		return f.Volumes.Next
	case f.WayBack:
		return "`quorate rollback` puts back what ran before; or mend the cause, then " + f.Left.next()
	case f.Left != nil:
		return "mend the cause, then " + f.Left.next()
	case len(f.Down) == 1 && f.Down[0].Hangs:
		return "`quorate restart " + f.Down[0].Replica + "` if it hangs"
	}
	if look := f.look(); look != "" {
		return "`" + look + "` shows why"
	}
	return "`quorate plan` shows what a run would do about it"
}

// look returns the command that shows why replicas are down, if no run can do anything about it: they are there, and as they are wanted.
// One that does not run may be the reason why others are not ready.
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
