package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// noteConfigurationNotCompared also identifies such a plan once it is saved, so it must not change.
const noteConfigurationNotCompared = "the database's configuration was not compared with the topology, because that runs a command " +
	"in the replicas"

// comparesConfiguration reports whether an apply queries the configuration that the database stores. A new database gets it from
// hooks.init, or from the next apply.
func (ps *planState) comparesConfiguration() bool {
	return ps.Profile.Configuration != nil && ps.stage.IsInstalled() && !ps.Offline
}

// configurationReports returns nil unless the plan reconciles the configuration.
func (ps *planState) configurationReports() dbconfig.Reports {
	if !ps.appliesDatabaseSettings {
		return nil
	}
	return ps.Configuration
}

func (ps *planState) changesConfiguration() bool {
	return len(ps.configurationReports().Loading())+len(ps.configurationReports().Restarts()) > 0
}

// applyConfiguration stores the topology's parameters and authentication rules in the database. It precedes the repairs and needs no
// healthy database, because the stored configuration may be why replicas are down.
func applyConfiguration(ps *planState, b *planBuilder) {
	if !ps.appliesDatabaseSettings || !ps.comparesConfiguration() {
		return
	}
	reports, result := ps.Configuration, ps.Evidence[evidence.Configuration]
	addReportedProblems(b, reports)
	switch {
	case result.Status == evidence.Failed, result.Status == evidence.Forbidden && len(ps.QueriesSkippedIn) > 0:
		b.deferStepUntil(configuredStep(), "the configuration could not be compared with the topology: "+texts.SafeLine(result.Cause),
			replicaQueryCondition)
	case result.Status == evidence.Forbidden:
		b.addNote(noteConfigurationNotCompared)
	}
	if len(reports.Loading()) > 0 || len(reports) > 0 && b.updatesScripts() {
		step := configureStep()
		if step.Payload.Provisional = b.updatesScripts() && ps.comparedWithOldScripts(); step.Payload.Provisional {
			step.Why += "; the new scripts may also change their own defaults"
		}
		step.Payload.LowersRetention = slices.ContainsFunc(reports.Changes(), dbconfig.Change.LowersRetention)
		b.chainStep(step)
	}
}

func addReportedProblems(b *planBuilder, reports dbconfig.Reports) {
	for _, problem := range reports.Problems() {
		b.addRefusal(Refusal{
			Code: "invalid-configuration", Message: "the database rejects the configuration: " + texts.SafeLine(problem),
			Hint: "correct the topology. If a parameter needs a new image or more memory, apply that first",
		})
	}
	for _, warning := range reports.Warnings() {
		b.addNote(texts.SafeLine(warning) + " [doubtful-value]")
	}
	if reason := reports.Deferred(); reason != "" {
		b.deferStep(Step{ID: "configure/rest", Summary: "Apply the rest of the database configuration"}, reason)
	}
}

func configureStep() Step {
	return Step{
		ID: "configure", Kind: KindHook, Summary: "Update the database configuration",
		Why: "all replicas reload it at once", Payload: Payload{Hook: HookConfigure},
	}
}

func configuredStep() Step {
	return Step{
		ID: "configured", Kind: KindHook, Summary: "Check that all replicas have loaded the configuration",
		Payload: Payload{Hook: HookConfigured},
	}
}

// configureNewDatabase is for a profile whose init command does not take the configuration, or an init command that ran with an earlier
// topology.
func configureNewDatabase(ps *planState, b *planBuilder) {
	if ps.Profile.Configuration != nil {
		b.chainStep(configureStep())
		b.chainStep(configuredStep())
	}
}

// restartForConfiguration restarts the servers in the order that they report. It precedes the update, whose leadership transfers would
// change that order.
func restartForConfiguration(ps *planState, b *planBuilder) {
	restarts, deferred := ps.configurationReports().Restarts(), false
	if len(restarts) > 0 && ps.Profile.Configuration.Restart == nil {
		b.addRefusal(Refusal{
			Code: "invalid-configuration", Message: "the configuration needs a restart, but the profile has no command for that",
			Hint: "add configuration.restart to the profile",
		})
		return
	}
	why, keepsLeader := "; the pod keeps running", !mayMoveLeader(b.plan, restarts)
	if !keepsLeader {
		restarts, why = restartsForAnyLeader(ps.Topology, restarts), "; skipped unless the replica's role by then puts it at this position"
	}
	for i, r := range restarts {
		id, required := r.Replica, "required by "+texts.SafeLine(strings.Join(r.Parameters, ", "))
		step := Step{
			ID: fmt.Sprintf("%s/restart-server/%s/%d", id.Cluster, id.Pod(), r.Order), Kind: KindRestartServer, Cluster: id.Cluster,
			Region: ps.Topology.RegionOf(id.Cluster), Summary: "Restart the database server in " + id.String(),
			Why: required + why, Disrupts: []regions.ReplicaID{id},
			Payload: Payload{Targets: []regions.ReplicaID{id}, Order: r.Order, Condition: ConditionReady},
		}
		if member, isReplaced := ps.memberToRestartInstead(restarts[i:]); isReplaced && keepsLeader {
			step = ps.restartPodStep(member)
			step.Why = required + "; " + step.Why
		}
		if step = b.withFaultTolerance(step); deferred {
			b.deferStep(step, "an earlier restart for the configuration is deferred")
		} else if deferred = b.deferIfVolumeAtRisk(ps.findPool(id), step) || !b.checkSurvivalGoal(step); !deferred {
			b.chainDisruption(step)
			addHealthCheck(ps, b, step.ID)
			addSoak(b, step.ID, ps.soakDuration(i))
		}
	}
	deferred = deferred || b.plan.defers(configuredStep())
	if (ps.changesConfiguration() || b.plan.findStep(configureStep().ID) != nil) && !deferred {
		b.chainStep(configuredStep())
	}
}

// mayMoveLeader reports whether the plan already disrupts one of these replicas, as a change of its load balancer does.
func mayMoveLeader(plan *Plan, restarts []dbconfig.Restart) bool {
	return slices.ContainsFunc(plan.Steps, func(s Step) bool {
		return slices.ContainsFunc(restarts, func(r dbconfig.Restart) bool { return slices.Contains(s.Disrupts, r.Replica) })
	})
}

// restartsForAnyLeader gives every member a restart at each order that a member reports, because the order depends on its role. A step
// restarts a server only if the server then reports the step's order.
func restartsForAnyLeader(t *regions.Topology, reported []dbconfig.Restart) (all []dbconfig.Restart) {
	for _, position := range reported {
		for _, r := range reported {
			isSwap := !t.IsReadPool(r.Replica.Pool) && !t.IsReadPool(position.Replica.Pool)
			isListed := slices.ContainsFunc(all, func(a dbconfig.Restart) bool {
				return a.Replica == r.Replica && a.Order == position.Order
			})
			if (isSwap || r.Replica == position.Replica) && !isListed {
				all = append(all, dbconfig.Restart{Replica: r.Replica, Order: position.Order, Parameters: position.Parameters})
			}
		}
	}
	return all
}

func configurationSettingChanges(ps *planState, _ Payload) []SettingChange {
	return lists.Map(ps.Configuration.Changes(), toSettingChange)
}

func toSettingChange(c dbconfig.Change) SettingChange {
	return SettingChange{
		Name: texts.SafeValue(c.Name), Before: texts.SafeLine(c.Before), After: texts.SafeLine(c.After), Restart: c.Restart,
	}
}
