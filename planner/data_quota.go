package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// SpaceAsks returns the query for the members' data sizes, or nil if the database has no data quota or no data.
func SpaceAsks(in Input) *kustomize.Space {
	if in.Profile.Hooks.Space == nil || !regions.HoldsData(in.Topology, in.states()) {
		return nil
	}
	return in.Commands().Hooks.Space
}

// FullText explains that the database rejects writes because its data quota is exhausted, and how to recover.
func FullText(how kustomize.Space) string {
	return fmt.Sprintf("the data quota is exhausted (alarm %s). Raise %s, or free space with the commands that `quorate status` prints. "+
		"Then run `quorate apply` to disarm the alarm", how.WayOut.Alarm, how.WayOut.Field)
}

func (pic *picture) changesOnlyQuota(f FieldChange) bool {
	rest := func(value any) string { return quotaFlag(pic.Profile).ReplaceAllString(fmt.Sprint(value), "") }
	return len(pic.quotaChanges()) > 0 && rest(f.Before) == rest(f.After)
}

// quotaChange is a change of the data quota, in bytes, that at least one replica needs.
type quotaChange struct{ from, to int64 }

func (q quotaChange) raises() bool { return q.to > q.from }

func (q quotaChange) lowers() bool { return q.to < q.from }

// quotaChanges returns the plan's distinct quota changes, based on the template that each replica runs.
func (pic *picture) quotaChanges() []quotaChange {
	var out []quotaChange
	for _, p := range pic.pools() {
		to := configuredQuota(pic.Topology, pic.Profile, p.template)
		if to == 0 {
			continue
		}
		for _, ordinal := range p.outdated() {
			if q := (quotaChange{pic.currentQuota(p, ordinal), to}); q.from != 0 && q.from != to && !slices.Contains(out, q) {
				out = append(out, q)
			}
		}
	}
	return out
}

// currentQuota returns a replica's quota, or 0 if it is unknown. It tries the pod template, then the value that the member reported.
// Otherwise it assumes the default, so that an explicit larger quota still counts as an increase.
func (pic *picture) currentQuota(p *pool, ordinal int) int64 {
	template := p.runs(ordinal)
	if quota := configuredQuota(pic.Topology, pic.Profile, template); quota > 0 || template == nil {
		return quota
	}
	host := pic.currentHostname(p.id(ordinal))
	if at := slices.IndexFunc(pic.Space, func(m answers.Space) bool { return m.Host == host && m.Quota > 0 }); at >= 0 {
		return pic.Space[at].Quota
	}
	return regions.Bytes(pic.Profile.Topology.DataQuota.Default)
}

func (pic *picture) raisesQuota() bool {
	return slices.ContainsFunc(pic.quotaChanges(), quotaChange.raises)
}

func (pic *picture) hasQuotaAlarm() bool {
	return slices.ContainsFunc(pic.Space, func(m answers.Space) bool { return m.Alarm })
}

// cramped is a member that has too little free space under the quota that it has after the plan.
type cramped struct {
	answers.Space
	planned bool // the quota comes from the desired template, not from a replica that the plan skips
}

// CrampedText describes a member that has too little free space under its quota.
func CrampedText(m answers.Space) string {
	const mebibyte = 1 << 20
	if m.Quota == 0 {
		return "the quota of " + regions.InLine(m.Host) + " is unknown: neither the member nor its pod template reports it"
	}
	return fmt.Sprintf("%s holds %s of data, so less than 10%% of its %s data quota is free", regions.InLine(m.Host),
		regions.SizeText((m.Size+mebibyte-1)/mebibyte*mebibyte), regions.SizeText(m.Quota))
}

func (pic *picture) overQuotaMembers() []cramped {
	planned := map[string]int64{}
	for _, p := range pic.pools() {
		if quota := configuredQuota(pic.Topology, pic.Profile, p.template); !p.site.away() {
			for _, id := range p.firstReplicas(p.members) {
				planned[pic.currentHostname(id)] = quota
			}
		}
	}
	var out []cramped
	for _, m := range WithConfiguredQuotas(pic.Topology, pic.Profile, pic.Space, pic.answers...) {
		if planned[m.Host] > 0 {
			m.Quota = planned[m.Host]
		}
		if !m.HasRoom(m.Quota) {
			out = append(out, cramped{m, planned[m.Host] > 0})
		}
	}
	return out
}

// checkQuota refuses a quota with which the database would reject writes, even in a rollback.
func checkQuota(pic *picture, d *draft) {
	how, changes := pic.Profile.Hooks.Space, pic.quotaChanges()
	if how == nil {
		return
	}
	lowers, tight := slices.ContainsFunc(changes, quotaChange.lowers), pic.overQuotaMembers()
	at := slices.IndexFunc(tight, func(c cramped) bool { return c.planned })
	switch {
	case at >= 0 && (lowers || len(changes) > 0 && pic.hasQuotaAlarm()):
		hint := "increase " + how.WayOut.Field + ", or first free space with the commands that `quorate status` prints"
		if pic.GoesBack {
			hint = "revert your topology changes, except for " + how.WayOut.Field + ". Then run `quorate apply`"
		}
		d.refuse(Refusal{
			Code: "quota-too-small", Message: "the database would reject writes after this change: " + CrampedText(tight[at].Space),
			Hint: hint,
		})
	case lowers && len(pic.Space) == 0:
		d.note("this plan lowers the data quota, and quorate could not read the members' data sizes. If any member exceeds the new " +
			"quota, the database rejects all writes")
	case pic.hasQuotaAlarm() && len(tight) > 0 && len(changes) == 0:
		d.note("cannot restart healthy replicas while the database is rejecting writes: " + FullText(*how))
	}
}

// disarmEarly clears the alarm if the database already has free space, because the user freed some or an interrupted run raised the
// quota. If the data sizes are unknown, an unfinished run is reason enough to add the step.
func disarmEarly(pic *picture, d *draft) {
	unknown := len(pic.Space) == 0 && pic.setsQuota() && pic.unverifiedRun() != ""
	if pic.Profile.Hooks.Space != nil && (unknown || pic.hasQuotaAlarm() && len(pic.overQuotaMembers()) == 0) && !pic.raisesQuota() {
		disarm(pic, d, "only if every member is below its data quota")
	}
}

// setsQuota reports whether the topology or the user's own manifests set a quota.
func (pic *picture) setsQuota() bool {
	return pic.Topology.Spec.DataQuota != "" || pic.Topology.Spec.Base != "" && slices.ContainsFunc(pic.pools(), func(p *pool) bool {
		return configuredQuota(pic.Topology, pic.Profile, p.template) > regions.Bytes(pic.Profile.Topology.DataQuota.Default)
	})
}

// disarmLate clears the alarm once the last replica has the higher quota. The step is added even without an alarm, because one may be
// raised during the update.
func disarmLate(pic *picture, d *draft) {
	if pic.Profile.Hooks.Space == nil || !pic.raisesQuota() {
		return
	}
	putOff := slices.ContainsFunc(d.plan.Held, func(h Held) bool {
		return slices.ContainsFunc(pic.outdatedReplicas().update, func(r replica) bool { return h.Step == updateID(r.id()) })
	})
	if putOff || slices.ContainsFunc(pic.overQuotaMembers(), func(c cramped) bool { return !c.planned }) {
		mayBeFull(d)
		d.putOff(pic.disarmQuotaAlarmStep(""), "some members do not have the new data quota yet")
		return
	}
	disarm(pic, d, "runs only if the alarm is active and every member is below its new data quota; earlier health checks ignore the alarm")
}

// disarm adds the step, followed by a health check that no longer tolerates the alarm.
func disarm(pic *picture, d *draft, why string) {
	step := pic.disarmQuotaAlarmStep(why)
	d.link(step)
	mayBeFull(d)
	checkHealth(pic, d, step.ID)
}

func (pic *picture) disarmQuotaAlarmStep(why string) Step {
	return Step{
		ID: "disarm", Kind: KindHook, Summary: "Disarm alarm " + pic.Profile.Hooks.Space.WayOut.Alarm, Why: why,
		Payload: Payload{Hook: HookDisarm},
	}
}

// mayBeFull lets all steps added so far proceed while the alarm is active.
func mayBeFull(d *draft) {
	for i := range d.plan.Steps {
		d.plan.Steps[i].Payload.MayBeFull = true
	}
}
