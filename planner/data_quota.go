package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// SpaceAsks returns the question for the size of the members' data. It returns nil if the database has no limit for it, or no data.
func SpaceAsks(in Input) *kustomize.Space {
	if in.Profile.Hooks.Space == nil || !regions.HoldsData(in.Topology, in.states()) {
		return nil
	}
	return in.Commands().Hooks.Space
}

// FullText says that the database takes no writes for lack of space, and what to do.
func FullText(how kustomize.Space) string {
	return fmt.Sprintf("it is full (alarm %s); raise %s, or make room as `quorate status` says, and `quorate apply` disarms the alarm",
		how.WayOut.Alarm, how.WayOut.Field)
}

// quotaFlag matches the flag with the limit for the data in a list of arguments as fmt prints it. Its group is the number of bytes.
func quotaFlag(pic *picture) *regexp.Regexp {
	return regexp.MustCompile(regexp.QuoteMeta(pic.Profile.Topology.DataQuota.Flag) + `[= ](\d+)`)
}

// quotaIn returns the limit for the data that a pod template gives a replica, in bytes; 0: not known, or the database has none. It is not
// taken from the topology, since a patch may set it too.
func quotaIn(pic *picture, template map[string]any) int64 {
	rules, container := pic.Profile.Topology.DataQuota, databaseContainer(template, pic.Topology, pic.Profile)
	if rules.Flag == "" || container == nil {
		return 0
	}
	if found := quotaFlag(pic).FindAllStringSubmatch(fmt.Sprint(container["command"], container["args"]), -1); found != nil {
		if quota, err := strconv.ParseInt(found[len(found)-1][1], 10, 64); err == nil && quota > 0 { // the last one counts
			return quota
		}
	}
	return regions.Bytes(rules.Default)
}

// onlyQuota reports whether a field of a pod template changes in nothing but that limit.
func onlyQuota(pic *picture, f FieldChange) bool {
	rest := func(value any) string { return quotaFlag(pic).ReplaceAllString(fmt.Sprint(value), "") }
	return len(quotaChanges(pic)) > 0 && rest(f.Before) == rest(f.After)
}

// quotaChange is a change of the limit that at least one replica needs, in bytes.
type quotaChange struct{ from, to int64 }

func (q quotaChange) raises() bool { return q.to > q.from }

func (q quotaChange) lowers() bool { return q.to < q.from }

// quotaChanges returns those of the plan, each once. Like upgrades, they are computed from what each replica runs.
func quotaChanges(pic *picture) []quotaChange {
	var out []quotaChange
	for _, p := range pic.pools() {
		to := quotaIn(pic, p.template)
		if to == 0 {
			continue
		}
		for _, ordinal := range p.outdated() {
			if q := (quotaChange{quotaIn(pic, p.runs(ordinal)), to}); q.from != 0 && q.from != to && !slices.Contains(out, q) {
				out = append(out, q)
			}
		}
	}
	return out
}

func raisesQuota(pic *picture) bool {
	return slices.ContainsFunc(quotaChanges(pic), quotaChange.raises)
}

// isFull reports whether the database was seen to take no writes for lack of space.
func isFull(pic *picture) bool {
	return slices.ContainsFunc(pic.Space, func(m answers.Space) bool { return m.Alarm })
}

// cramped is a member that has no room with the quota that it has after the plan.
type cramped struct {
	answers.Space
	planned bool // the quota is that of the desired template, and not that of a replica which the plan leaves alone
}

// CrampedText says of a member that it has no room.
func CrampedText(m answers.Space) string {
	const mebibyte = 1 << 20
	return fmt.Sprintf("%s holds %s, which leaves less than a tenth of a quota of %s", regions.InLine(m.Host),
		regions.SizeText((m.Size+mebibyte-1)/mebibyte*mebibyte), regions.SizeText(m.Quota))
}

// crampedMembers returns them by their names.
func crampedMembers(pic *picture) []cramped {
	planned := map[string]int64{}
	for _, p := range pic.pools() {
		if quota := quotaIn(pic, p.template); !p.site.away() {
			for _, id := range p.firstReplicas(p.members) {
				planned[hostNow(pic, id)] = quota
			}
		}
	}
	var out []cramped
	for _, m := range pic.Space {
		if planned[m.Host] > 0 {
			m.Quota = planned[m.Host]
		}
		if !m.HasRoom(m.Quota) {
			out = append(out, cramped{m, planned[m.Host] > 0})
		}
	}
	return out
}

// checkQuota refuses to restart replicas for a limit with which the database could not write afterwards, in a rollback too.
func checkQuota(pic *picture, d *draft) {
	how, changes := pic.Profile.Hooks.Space, quotaChanges(pic)
	if how == nil {
		return
	}
	lowers, tight := slices.ContainsFunc(changes, quotaChange.lowers), crampedMembers(pic)
	at := slices.IndexFunc(tight, func(c cramped) bool { return c.planned })
	switch {
	case at >= 0 && (lowers || len(changes) > 0 && isFull(pic)):
		hint := "write a larger " + how.WayOut.Field + ", or make room first as `quorate status` says"
		if pic.GoesBack {
			hint = "put the former values into the topology, but keep " + how.WayOut.Field + " as it is now, and run `quorate apply`"
		}
		d.refuse(Refusal{
			Code: "quota-too-small", Message: "the database could not write afterwards: " + CrampedText(tight[at].Space), Hint: hint,
		})
	case lowers && len(pic.Space) == 0:
		d.note("the quota of the data is lowered, and it is not known how much the members hold: one that holds more stops all writes")
	case isFull(pic) && len(tight) > 0 && len(changes) == 0:
		d.note("the database takes no writes, and no healthy replica is touched meanwhile: " + FullText(*how))
	}
}

// disarmEarly ends the alarm of a database that has room already, before a healthy replica is touched: somebody has made room, or a run
// ended after it had raised the quota. If the database did not say, a run that has not ended well is reason enough to look again.
func disarmEarly(pic *picture, d *draft) {
	unknown := len(pic.Space) == 0 && pic.Topology.Spec.DataQuota != "" && unverifiedRun(pic) != ""
	if pic.Profile.Hooks.Space != nil && (unknown || isFull(pic) && len(crampedMembers(pic)) == 0) && !raisesQuota(pic) {
		disarm(pic, d, "if every member has room")
	}
}

// disarmLate ends it once the last replica has a higher quota. Whether the database is full now does not matter: it may be by then.
func disarmLate(pic *picture, d *draft) {
	if pic.Profile.Hooks.Space == nil || !raisesQuota(pic) {
		return
	}
	putOff := slices.ContainsFunc(d.plan.Held, func(h Held) bool {
		return slices.ContainsFunc(outdatedReplicas(pic).update, func(r replica) bool { return h.Step == updateID(r.id()) })
	})
	if putOff || slices.ContainsFunc(crampedMembers(pic), func(c cramped) bool { return !c.planned }) {
		mayBeFull(d)
		d.putOff(disarmStep(pic, ""), "some members do not get the new quota yet")
		return
	}
	disarm(pic, d, "if it is raised, and every member has room by its new quota; until then that alarm alone holds nothing back")
}

// disarm adds the step, and after it a check of the database that excuses nothing.
func disarm(pic *picture, d *draft, why string) {
	step := disarmStep(pic, why)
	d.link(step)
	mayBeFull(d)
	checkHealth(pic, d, step.ID)
}

func disarmStep(pic *picture, why string) Step {
	return Step{
		ID: "disarm", Kind: KindHook, Summary: "disarm the alarm " + pic.Profile.Hooks.Space.WayOut.Alarm, Why: why,
		Payload: Payload{Hook: HookDisarm},
	}
}

// mayBeFull lets the steps so far go on while the database is full.
func mayBeFull(d *draft) {
	for i := range d.plan.Steps {
		d.plan.Steps[i].Payload.MayBeFull = true
	}
}
