package simulator

import (
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// The simulator cannot produce output for arbitrary commands and parsers. For a profile without a fake database of its own, it gives the
// planner and the engine a copy of the profile with the same capabilities, in which each command is one that fakeDeclared understands.

// simulatedProgram is the first word of those commands. The second is one of the verbs below.
const simulatedProgram = "simulated"

const (
	verbInit, verbClusterID, verbHealth   = "init", "cluster-id", "health"
	verbLeader, verbTransfer              = "leader", "transfer"
	verbCheckTakeOver, verbTakeOver       = "check-take-over", "take-over"
	verbRead, verbNoQuorum                = "read", "no-quorum"
	verbIdentity, verbVersion             = "identity", "version"
	verbDiagnose, verbImport              = "diagnose", "import"
	verbList, verbCaughtUp, verbGroups    = "list", "caught-up", "groups"
	verbRegister, verbPromote, verbRemove = "register", "promote", "remove"
	verbDrain, verbRemaining, verbUndrain = "drain", "remaining", "undrain"
)

// simulatedTimeout is the timeout of every simulated command, which takes no time.
const simulatedTimeout = "30s"

// errNoQuorum is the retryable error of the simulated commands.
const errNoQuorum = "no quorum"

// simulatedHook returns nil if the profile does not declare the command.
func simulatedHook(declared *profiles.Hook, words ...string) *profiles.Hook {
	if declared == nil {
		return nil
	}
	return &profiles.Hook{Argv: append([]string{simulatedProgram}, words...), Timeout: simulatedTimeout}
}

// simulatedValueHook is simulatedHook for a command that prints a single value.
func simulatedValueHook(declared *profiles.Hook, words ...string) *profiles.Hook {
	hook := simulatedHook(declared, words...)
	if hook != nil {
		hook.Value = `(\S+)`
	}
	return hook
}

// withSimulatedCommands returns the copy of a profile. It is idempotent.
func withSimulatedCommands(p profiles.Profile) profiles.Profile {
	return p.Edited(func(p *profiles.Profile) {
		p.Hooks, p.Members = simulatedHooks(p.Hooks), simulatedMembers(p.Members)
		if finalization := p.Upgrade.Finalization; finalization != nil {
			p.Upgrade.Version = &finalization.Version
		}
		p.Upgrade.Version = simulatedValueHook(p.Upgrade.Version, verbVersion)
		if p.Configuration = simulatedConfiguration(p.Configuration); p.Configuration != nil && p.Hooks.Init != nil {
			p.Hooks.Init = simulatedHook(p.Hooks.Init, verbInit, profiles.PlaceholderConfiguration)
		}
		p.Archive, p.Scripts = simulatedArchive(p.Archive), simulatedScripts(p.Scripts)
		if p.Import != nil {
			p.Import = &profiles.Import{Run: *simulatedHook(&p.Import.Run, verbImport)}
		}
		if check := p.Upgrade.ImageCheck; check != nil {
			p.Upgrade.ImageCheck = &profiles.ImageCheck{Run: check.Run, VersionInTag: check.VersionInTag}
		}
		p.Upgrade.Finalization, p.Settings, p.EnvFlagConflict, p.Snapshots = nil, nil, nil, nil
	})
}

func simulatedHooks(declared profiles.Hooks) profiles.Hooks {
	out := profiles.Hooks{
		Init: simulatedHook(declared.Init, verbInit), ClusterID: simulatedValueHook(declared.ClusterID, verbClusterID),
		QuorumRead: simulatedHook(declared.QuorumRead, verbRead), NoQuorum: simulatedHook(declared.NoQuorum, verbNoQuorum),
		MemberIdentity: simulatedValueHook(declared.MemberIdentity, verbIdentity, "--host={host}:1"),
		// the simulator never reads their output
		Backup: declared.Backup, Connectivity: declared.Connectivity, WriteAudit: declared.WriteAudit,
	}
	if out.NoQuorum != nil {
		out.NoQuorum.AlreadyDone = errNoQuorum
	}
	if voting := declared.Voting; voting != nil {
		out.Voting = &profiles.Voting{
			Sidecar: voting.Sidecar, QuorumRead: *simulatedHook(&voting.QuorumRead, verbVote),
			NoQuorum: *simulatedHook(&voting.NoQuorum, verbNoVote),
		}
		out.Voting.NoQuorum.AlreadyDone = errNoQuorum
	}
	out.Acknowledgements = simulatedHook(declared.Acknowledgements, verbAcknowledgements)
	out.Diagnosis = simulatedHook(declared.Diagnosis, verbDiagnose)
	if groups := declared.Groups; groups != nil {
		out.Groups = &profiles.GroupsQuery{Hook: *simulatedHook(&groups.Hook, verbGroups), RunOn: groups.RunOn}
	}
	if declared.HealthCheck != nil {
		out.HealthCheck = &profiles.HealthCheck{Interval: declared.HealthCheck.Interval, Tables: []profiles.HealthTable{{
			Name: "members", Argv: []string{simulatedProgram, verbHealth}, Timeout: simulatedTimeout, Format: profiles.FormatJSON,
			Key: "host", KeyValue: "{host}", MustBeTrue: []string{"healthy"},
			Messages: map[string]string{"healthy": "is down or catching up"},
		}}}
	}
	if transfer := declared.LeadershipTransfer; transfer != nil {
		query := profiles.LeaderQuery{Hook: *simulatedHook(&transfer.Query.Hook, verbLeader), Member: "id", Leader: "leader"}
		out.LeadershipTransfer = &profiles.LeadershipTransfer{Query: query}
		if t := transfer.TakeOver; t != nil {
			out.LeadershipTransfer.TakeOver = &profiles.TakeOver{
				Check: *simulatedHook(&t.Check, verbCheckTakeOver), Run: *simulatedHook(&t.Run, verbTakeOver), FencesLeader: t.FencesLeader,
			}
		}
		switch {
		case transfer.IsStepDown():
			out.LeadershipTransfer.Transfer = *simulatedHook(&transfer.Transfer, verbTransfer)
		case transfer.CanTransfer():
			out.LeadershipTransfer.Transfer = *simulatedHook(&transfer.Transfer, verbTransfer, "{target}")
		}
	}
	return out
}

func simulatedMembers(declared profiles.Members) profiles.Members {
	out := profiles.Members{
		InitialListFlag: declared.InitialListFlag, ListEntry: declared.ListEntry, StartupState: declared.StartupState,
		Replace:        declared.Replace,
		RemoveTogether: declared.RemoveTogether, RetryPattern: errNoQuorum, List: simulatedMemberList(declared),
		PreAdd: simulatedHook(declared.PreAdd, verbRegister, "{pod}.{cluster}"), CaughtUp: simulatedHook(declared.CaughtUp, verbCaughtUp),
		PostAdd:       simulatedHook(declared.PostAdd, verbPromote, "{pod}.{cluster}"),
		PreRemove:     simulatedHook(declared.PreRemove, verbRemove, "{target}"),
		CancelRemoval: simulatedHook(declared.CancelRemoval, verbUndrain, "{target}"),
		PostRemove:    simulatedHook(declared.PostRemove, verbRemove, "{target}"),
	}
	if drain := declared.Drain; drain != nil {
		out.Drain = &profiles.Drain{
			Move:      *simulatedHook(&drain.Move, verbDrain, "{target}"),
			Remaining: simulatedValueHook(drain.Remaining, verbRemaining, "{target}"),
			Cancel:    simulatedHook(drain.Cancel, verbUndrain, "{target}"),
		}
	}
	return out
}

// simulatedMemberList has only the optional columns that the profile declares, so that the engine learns no more than it really would.
func simulatedMemberList(declared profiles.Members) *profiles.MemberTable {
	list := declared.List
	if list == nil {
		return nil
	}
	ifDeclared := func(column, name string) string {
		if column == "" {
			return ""
		}
		return name
	}
	out := &profiles.MemberTable{
		Hook: *simulatedHook(&list.Hook, verbList), Format: profiles.FormatJSON, Member: "id", Address: "address",
		Started: ifDeclared(list.Started, "started"), Live: ifDeclared(list.Live, "live"), Learner: ifDeclared(list.Learner, "learner"),
		DataCopies: ifDeclared(list.DataCopies, "copies"),
	}
	if declared.HasGenerations() {
		out.AddressValue = "{pod}.{cluster}." + profiles.PlaceholderGeneration
	}
	return out
}

// unsimulatedKeys returns the keys of a profile whose commands withSimulatedCommands drops.
func unsimulatedKeys(p profiles.Profile) []string {
	declared := map[string]bool{
		"hooks.replication": p.Hooks.Replication != nil, "hooks.placement": p.Hooks.Placement != nil, "hooks.voters": p.Hooks.Voters != nil,
		"hooks.ownStatus": p.Hooks.OwnStatus != nil, "hooks.diskUsage": p.Hooks.DiskUsage != nil, "hooks.quota": p.Hooks.Quota != nil,
		"settings": len(p.Settings) > 0, "snapshots": p.Snapshots != nil,
		"upgrade.finalization": p.Upgrade.Finalization != nil,
		"members.address":      p.Members.Address != nil, "members.recovery": p.Members.Recovery != nil,
		"members.checks": p.Members.Checks != nil,
	}
	maps.DeleteFunc(declared, func(_ string, isSet bool) bool { return !isSet })
	return slices.Sorted(maps.Keys(declared))
}

// withoutUnsimulatedSteps turns the steps of a saved plan that need a dropped command into steps that do nothing.
func withoutUnsimulatedSteps(plan *planner.Plan) *planner.Plan {
	out := *plan
	out.Steps = slices.Clone(plan.Steps)
	for i, step := range out.Steps {
		if step.Traits().ManagesDatabase {
			out.Steps[i] = planner.Step{ID: step.ID, Kind: planner.KindWait, Needs: step.Needs, Summary: step.Summary + " (not simulated)"}
		}
	}
	return &out
}

// ProfileAssumptions describes how the simulator models the database of a topology, in sentences that start in lower case. It returns
// nil if the simulator implements the profile's own commands.
func ProfileAssumptions(t *regions.Topology, p profiles.Profile) []string {
	if fakeDatabaseFactories()[t.Spec.Profile] != nil {
		return nil
	}
	out := []string{
		"the simulation runs neither your image nor the profile's commands. It assumes that the replicas form one database, and that " +
			"every command works as declared; `quorate profile test` checks the commands",
		"the simulation assumes that " + strings.Join(assumedBehaviour(t, p), "; that "),
	}
	if keys := unsimulatedKeys(p); len(keys) > 0 {
		out = append(out, "the simulation ignores these keys of the profile: "+strings.Join(keys, ", "))
	}
	return out
}

func assumedBehaviour(t *regions.Topology, p profiles.Profile) []string {
	out := []string{"the database needs a majority of its voters"}
	if t.Spec.Survive.Model == regions.ModelNone {
		out[0] = "the database needs no quorum"
	}
	for _, assumption := range []struct {
		applies bool
		text    string
	}{
		{p.Hooks.HealthCheck == nil, "a ready replica is healthy, because the profile has no health check"},
		{p.Hooks.HealthCheck != nil, "a restarted replica catches up within seconds"},
		{p.Hooks.LeadershipTransfer != nil && p.Hooks.Acknowledgements == nil, "there is one leader"},
		{p.Hooks.Groups != nil && t.Spec.Rollout.MaxUnavailable > 1, "each replication group is spread over the availability zones"},
		{p.Hooks.Acknowledgements != nil, "a commit needs the leader and one follower"},
		{p.Members.PreAdd == nil && p.Members.PostAdd == nil, "a new replica joins by itself"},
		{p.Upgrade.Version != nil || p.Upgrade.Finalization != nil, "the data has the version of the oldest replica's image"},
		{p.Configuration != nil, "each changed parameter needs a restart"},
		{t.Spec.Archive != nil, "a backup takes seconds"},
		{p.Members.Drain != nil, "draining a member takes about a minute"},
		{p.Members.KeepsMemberOnReplace(), "a member with an empty volume catches up from the others"},
	} {
		if assumption.applies {
			out = append(out, assumption.text)
		}
	}
	return out
}
