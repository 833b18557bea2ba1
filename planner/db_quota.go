package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// DataSizeQuery returns the query for the members' data sizes, or nil if the database has no data quota or no data.
func DataSizeQuery(in Input) *profiles.QuotaHooks {
	if in.Profile.Hooks.Quota == nil || !regions.DatabaseHasData(in.Topology, in.availableStates()) {
		return nil
	}
	return in.EffectiveProfile().Hooks.Quota
}

// QuotaExhaustedMessage explains that the database rejects writes because its data quota is exhausted, and how to recover.
func QuotaExhaustedMessage(cfg profiles.QuotaHooks) string {
	return fmt.Sprintf("the data quota is exhausted (alarm %s). Raise %s, or free space with the commands that `quorate status` prints. "+
		"Then run `quorate apply` to disarm the alarm", cfg.Advice.Alarm, cfg.Advice.Field)
}

func (ps *planState) changesOnlyQuota(f FieldChange) bool {
	rest := func(value any) string { return quotaFlagPattern(ps.Profile).ReplaceAllString(fmt.Sprint(value), "") }
	return len(ps.quotaChanges()) > 0 && rest(f.Before) == rest(f.After)
}

// quotaChange is a change of the data quota, in bytes, that at least one replica needs.
type quotaChange struct{ from, to int64 }

func (q quotaChange) isIncrease() bool { return q.to > q.from }

func (q quotaChange) isDecrease() bool { return q.to < q.from }

// quotaChanges returns the plan's distinct quota changes, based on the template that each replica runs.
func (ps *planState) quotaChanges() []quotaChange {
	var out []quotaChange
	for _, p := range ps.allPools() {
		to := configuredQuota(ps.Topology, ps.Profile, p.template)
		if to == 0 {
			continue
		}
		for _, ordinal := range p.outdatedOrdinals() {
			if q := (quotaChange{ps.currentQuota(p, ordinal), to}); q.from != 0 && q.from != to && !slices.Contains(out, q) {
				out = append(out, q)
			}
		}
	}
	return out
}

// currentQuota returns a replica's quota, or 0 if it is unknown. It tries the pod template, then the value that the member reported.
// Otherwise it assumes the default, so that an explicit larger quota still counts as an increase.
func (ps *planState) currentQuota(p *pool, ordinal int) int64 {
	template := p.templateOfReplica(ordinal)
	if quota := configuredQuota(ps.Topology, ps.Profile, template); quota > 0 || template == nil {
		return quota
	}
	host := ps.currentHostname(p.replicaID(ordinal))
	if at := slices.IndexFunc(ps.QuotaUsage, func(m dboutput.QuotaUsage) bool { return m.Host == host && m.Quota > 0 }); at >= 0 {
		return ps.QuotaUsage[at].Quota
	}
	return regions.QuantityBytes(ps.Profile.Topology.DataQuota.Default)
}

func (ps *planState) raisesQuota() bool {
	return slices.ContainsFunc(ps.quotaChanges(), quotaChange.isIncrease)
}

func (ps *planState) hasQuotaAlarm() bool {
	return slices.ContainsFunc(ps.QuotaUsage, func(m dboutput.QuotaUsage) bool { return m.Alarm })
}

// overQuotaMember is a member that has too little free space under the quota that it has after the plan.
type overQuotaMember struct {
	dboutput.QuotaUsage
	planned bool // the quota comes from the desired template, not from a replica that the plan skips
}

// OverQuotaMessage describes a member that has too little free space under its quota.
func OverQuotaMessage(m dboutput.QuotaUsage) string {
	const mebibyte = 1 << 20
	if m.Quota == 0 {
		return "the quota of " + texts.SafeValue(m.Host) + " is unknown: neither the member nor its pod template reports it"
	}
	return fmt.Sprintf("%s holds %s of data, so less than 10%% of its %s data quota is free", texts.SafeValue(m.Host),
		regions.FormatQuantity((m.Size+mebibyte-1)/mebibyte*mebibyte), regions.FormatQuantity(m.Quota))
}

func (ps *planState) overQuotaMembers() []overQuotaMember {
	planned := map[string]int64{}
	for _, p := range ps.allPools() {
		if quota := configuredQuota(ps.Topology, ps.Profile, p.template); !p.cluster.isUnavailable() {
			for _, id := range p.firstReplicas(p.members) {
				planned[ps.currentHostname(id)] = quota
			}
		}
	}
	var out []overQuotaMember
	for _, m := range WithConfiguredQuotas(ps.Topology, ps.Profile, ps.QuotaUsage, ps.clusterStates...) {
		if planned[m.Host] > 0 {
			m.Quota = planned[m.Host]
		}
		if !m.HasQuotaHeadroom(m.Quota) {
			out = append(out, overQuotaMember{m, planned[m.Host] > 0})
		}
	}
	return out
}

// checkDataQuota refuses a quota with which the database would reject writes, even in a rollback.
func checkDataQuota(ps *planState, b *planBuilder) {
	cfg, changes := ps.Profile.Hooks.Quota, ps.quotaChanges()
	if cfg == nil {
		return
	}
	lowers, overQuota := slices.ContainsFunc(changes, quotaChange.isDecrease), ps.overQuotaMembers()
	at := slices.IndexFunc(overQuota, func(c overQuotaMember) bool { return c.planned })
	switch {
	case at >= 0 && (lowers || len(changes) > 0 && ps.hasQuotaAlarm()):
		hint := "increase " + cfg.Advice.Field + ", or first free space with the commands that `quorate status` prints"
		if ps.IsRollback {
			hint = "revert your topology changes, except for " + cfg.Advice.Field + ". Then run `quorate apply`"
		}
		b.addRefusal(Refusal{
			Code: "quota-too-small", Message: "the database would reject writes after this change: " +
				OverQuotaMessage(overQuota[at].QuotaUsage),
			Hint: hint,
		})
	case lowers && len(ps.QuotaUsage) == 0 && ps.Evidence == nil: // otherwise the check is reported as unknown
		b.addNote("this plan lowers the data quota, and quorate could not read the members' data sizes. If any member exceeds the new " +
			"quota, the database rejects all writes")
	case ps.hasQuotaAlarm() && len(overQuota) > 0 && len(changes) == 0:
		b.addNote("cannot restart healthy replicas while the database is rejecting writes: " + QuotaExhaustedMessage(*cfg))
	}
}

// disarmQuotaAlarmBeforeUpdate clears the alarm if the database already has free space, because the user freed some or an interrupted run
// raised the quota. If the data sizes are unknown, an unfinished run is reason enough to add the step.
func disarmQuotaAlarmBeforeUpdate(ps *planState, b *planBuilder) {
	unknown := len(ps.QuotaUsage) == 0 && ps.setsQuota() && ps.unverifiedRun() != ""
	if ps.Profile.Hooks.Quota != nil && (unknown || ps.hasQuotaAlarm() && len(ps.overQuotaMembers()) == 0) && !ps.raisesQuota() {
		disarmQuotaAlarm(ps, b, "only if every member is below its data quota")
	}
}

// setsQuota reports whether the topology or the user's own manifests set a quota.
func (ps *planState) setsQuota() bool {
	return ps.Topology.Spec.DataQuota != "" || ps.Topology.Spec.Base != "" && slices.ContainsFunc(ps.allPools(), func(p *pool) bool {
		return configuredQuota(ps.Topology, ps.Profile, p.template) > regions.QuantityBytes(ps.Profile.Topology.DataQuota.Default)
	})
}

// disarmQuotaAlarmAfterUpdate clears the alarm once the last replica has the higher quota. The step is added even without an alarm,
// because one may be raised during the update.
func disarmQuotaAlarmAfterUpdate(ps *planState, b *planBuilder) {
	if ps.Profile.Hooks.Quota == nil || !ps.raisesQuota() {
		return
	}
	deferred := slices.ContainsFunc(b.plan.Held, func(h DeferredStep) bool {
		return slices.ContainsFunc(ps.outdatedReplicas().update, func(r replica) bool { return h.Step == updateStepID(r.id()) })
	})
	if deferred || slices.ContainsFunc(ps.overQuotaMembers(), func(c overQuotaMember) bool { return !c.planned }) {
		tolerateQuotaAlarm(b)
		b.deferStep(ps.disarmQuotaAlarmStep(""), "some members do not have the new data quota yet")
		return
	}
	disarmQuotaAlarm(ps, b, "runs only if the alarm is active and every member is below its new data quota; earlier health checks "+
		"ignore the alarm")
}

// disarmQuotaAlarm adds the step, followed by a health check that no longer tolerates the alarm.
func disarmQuotaAlarm(ps *planState, b *planBuilder, why string) {
	step := ps.disarmQuotaAlarmStep(why)
	b.chainStep(step)
	tolerateQuotaAlarm(b)
	addHealthCheck(ps, b, step.ID)
}

func (ps *planState) disarmQuotaAlarmStep(why string) Step {
	return Step{
		ID: "disarm", Kind: KindHook, Summary: "Disarm alarm " + ps.Profile.Hooks.Quota.Advice.Alarm, Why: why,
		Payload: Payload{Hook: HookDisarm},
	}
}

// tolerateQuotaAlarm lets all steps added so far proceed while the alarm is active.
func tolerateQuotaAlarm(b *planBuilder) {
	for i := range b.plan.Steps {
		b.plan.Steps[i].Payload.MayBeFull = true
	}
}

func dataQuotaEvidence(ps *planState, _ *Plan, _ Step) []evidence.Kind {
	return onlyIf(ps.Profile.Hooks.Quota != nil && slices.ContainsFunc(ps.quotaChanges(), quotaChange.isDecrease), evidence.DataSizes)
}
