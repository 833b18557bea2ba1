package load

import (
	"fmt"

	"quorate.dev/quorate/internal/survival"
	"quorate.dev/quorate/regions"
)

// survivalHinter explains why a survival goal is not met, and how to meet it.
type survivalHinter struct{ validator }

func (c survivalHinter) explainUnmetGoal(l regions.Layout, want regions.Failure) string {
	for _, m := range l.Members {
		if want == regions.FailureZone && m.Zone == "" {
			if c.databaseIgnoresZones() {
				return "with `locality.zone: none`, the database does not know the availability zones of its replicas"
			}
			return fmt.Sprintf("cluster %q lists no availability zones", truncateForMessage(m.ID.Cluster))
		}
	}
	n := survival.QuorumGroupSize(l)
	return fmt.Sprintf("a quorum needs %d of the %d voters, but the loss of one %s could leave fewer than %d", n/2+1, n, want, n/2+1)
}

// databaseIgnoresZones reports whether the database places its own voters without knowing the availability zones.
func (c survivalHinter) databaseIgnoresZones() bool {
	return c.t.Spec.Locality.Zone == regions.LocalityNoZone && c.t.Spec.Survive.Model == regions.ModelRanges
}

// unmetGoalHint names the strongest goal that the layout meets, and the smallest change that meets want. It prefers a change that meets
// both survival goals.
func (c survivalHinter) unmetGoalHint(l regions.Layout, want regions.Failure, anyDown int) string {
	achievable := fmt.Sprintf("the strongest survival goal that this layout meets is \"%s\"", c.strongestAchievableGoal(l, anyDown))
	alone := layoutSearch{t: c.t, failure: want}
	if anyDown > 0 {
		alone = layoutSearch{t: c.t, whileUpdating: want}
	}
	tries := []layoutSearch{{t: c.t, failure: c.t.Spec.Survive.Failure, whileUpdating: c.t.Spec.Survive.WhileUpdating}, alone}
	for _, try := range tries {
		if text, ok := c.describeSmallestChange(try); ok {
			return achievable + "; " + SurvivalHintPrefix(want) + text
		}
	}
	if want == regions.FailureRegion && anyDown > 0 {
		if sizes := regionTolerantReplicaCounts(l.Model, l.SystemVoters, len(c.t.Spec.Regions)); sizes != nil {
			return achievable + "; to tolerate the loss of one region during an update, " + c.describeLayout(sizes)
		}
	}
	return achievable + "; quorate found no small change to the replica layout that would tolerate the loss of one " + string(want)
}

// describeSmallestChange starts with enabling zone locality if a zone goal needs it, because no other change could help.
func (c survivalHinter) describeSmallestChange(r layoutSearch) (string, bool) {
	localityEdit := ""
	if c.databaseIgnoresZones() && (r.failure == regions.FailureZone || r.whileUpdating == regions.FailureZone) {
		shown := *c.t
		shown.Spec.Locality.Zone = regions.LocalityPodLabel
		r.t, localityEdit = &shown, "set locality.zone: podLabel"
	}
	found, ok := r.findSmallestChange()
	if !ok {
		return "", false
	}
	text := found.describeEdits(r.t, c.isSet("spec.survive.voters"))
	if localityEdit != "" && text != "" {
		return localityEdit + ", " + text, true
	}
	return localityEdit + text, true
}

func (c survivalHinter) strongestAchievableGoal(l regions.Layout, anyDown int) regions.Failure {
	if anyDown > 0 {
		return l.LargestTolerated(anyDown)
	}
	return l.StrongestGoal(regions.FailureRegion)
}

func explainSystemRanges(l regions.Layout) string {
	return fmt.Sprintf("the system ranges have %d voters by default, regardless of survive.voters", l.SystemVoters)
}

// systemRangesHint is unmetGoalHint, and also suggests more voters for the system ranges if that meets the goal.
func (c survivalHinter) systemRangesHint(l regions.Layout, want regions.Failure, anyDown int) string {
	hint := c.unmetGoalHint(l, want, anyDown)
	if raised := l; l.Voters > l.SystemVoters {
		if raised.SystemVoters = l.Voters; raised.WorstFaultTolerance(anyDown).Survives[want] {
			hint += fmt.Sprintf(". Alternatively, set the replication factor of the system ranges to %d in the database, and check the "+
				"result with `quorate plan`", l.Voters)
		}
	}
	return hint
}
