package regions

import (
	"fmt"

	"quorate.dev/quorate/internal/survival"
)

// promiseHint explains why a survival goal is not met, and how to meet it.
type promiseHint struct{ checker }

func (c promiseHint) reason(l Layout, want Failure) string {
	for _, m := range l.Members {
		if want == FailureZone && m.Zone == "" {
			if c.zonesHidden() {
				return "with `locality.zone: none`, the database does not know the availability zones of its replicas"
			}
			return fmt.Sprintf("cluster %q lists no availability zones", shorten(m.ID.Cluster))
		}
	}
	n := survival.GroupSize(l)
	return fmt.Sprintf("a quorum needs %d of the %d voters, but the loss of one %s could leave fewer than %d", n/2+1, n, want, n/2+1)
}

// zonesHidden reports whether the database places its own voters without knowing the availability zones.
func (c promiseHint) zonesHidden() bool {
	return c.t.Spec.Locality.Zone == zoneNone && c.t.Spec.Survive.Model == ModelRanges
}

// text names the strongest goal that the layout meets, and the smallest change that meets want. It prefers a change that meets both
// survival goals.
func (c promiseHint) text(l Layout, want Failure, anyDown int) string {
	could := fmt.Sprintf("the strongest survival goal that this layout meets is \"%s\"", c.strongest(l, anyDown))
	alone := repair{t: c.t, failure: want}
	if anyDown > 0 {
		alone = repair{t: c.t, whileUpdating: want}
	}
	tries := []repair{{t: c.t, failure: c.t.Spec.Survive.Failure, whileUpdating: c.t.Spec.Survive.WhileUpdating}, alone}
	for _, try := range tries {
		if text, ok := c.smallestChange(try); ok {
			return could + "; " + RepairFor(want) + text
		}
	}
	if want == FailureRegion && anyDown > 0 {
		if sizes := regionTolerantSizes(c.t.Spec.Survive.Model, len(c.t.Spec.Regions)); sizes != nil {
			return could + "; to tolerate the loss of one region during an update, " + c.describeLayout(sizes)
		}
	}
	return could + "; quorate found no small change to the replica layout that would tolerate the loss of one " + string(want)
}

// smallestChange starts with enabling zone locality if a zone goal needs it, because no other change could help.
func (c promiseHint) smallestChange(r repair) (string, bool) {
	told := ""
	if c.zonesHidden() && (r.failure == FailureZone || r.whileUpdating == FailureZone) {
		shown := *c.t
		shown.Spec.Locality.Zone = zoneByPodLabel
		r.t, told = &shown, "set locality.zone: podLabel"
	}
	found, ok := r.smallest()
	if !ok {
		return "", false
	}
	text := found.text(r.t, c.written("spec.survive.voters"))
	if told != "" && text != "" {
		return told + ", " + text, true
	}
	return told + text, true
}

// strongest evaluates each goal separately if nothing is down, because the goal determines voter placement.
func (c promiseHint) strongest(l Layout, anyDown int) Failure {
	if anyDown > 0 {
		return l.Strongest(anyDown)
	}
	for _, f := range []Failure{FailureRegion, FailureZone, FailureNode} {
		l.Promise = f
		if l.Exposure(nil).Survives[f] {
			return f
		}
	}
	return FailureNone
}
