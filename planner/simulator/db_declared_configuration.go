package simulator

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// This file simulates a profile's configuration, generatedSecrets and upgrade.imageCheck. The simulator cannot know which parameters need a
// restart, so it assumes that all do: first the followers, then the leader.

const verbCompare, verbConfigure, verbRestart = "compare", "configure", "restart"

func simulatedConfiguration(declared *profiles.Configuration) *profiles.Configuration {
	if declared == nil {
		return nil
	}
	return &profiles.Configuration{
		Compare: *simulatedHook(&declared.Compare, verbCompare, profiles.PlaceholderConfiguration),
		Apply:   *simulatedHook(&declared.Apply, verbConfigure, profiles.PlaceholderConfiguration),
		Restart: simulatedHook(declared.Restart, verbRestart), Accounts: declared.Accounts,
	}
}

func parseDesired(text string) (desired dbconfig.Desired) {
	_ = json.Unmarshal([]byte(text), &desired) // a command without a configuration ignores the result
	// Logical replication needs a restart, like a parameter.
	if desired.LogicalReplication {
		desired.Parameters["logicalReplication"] = "enabled"
	}
	return desired
}

// execConfiguration runs the commands that read or set the configuration. They need no running server. If the voters are sidecars, those
// store the configuration, which then needs their quorum.
func (d *fakeDeclared) execConfiguration(p *fakePod, verb string, desired dbconfig.Desired) rollout.ExecResult {
	switch {
	case verb == verbInit && !d.initialised && d.archive.restoreBegun:
		return failedResult("a restore has begun")
	case verb == verbInit && !d.initialised:
		d.stored = desired
		d.initialiseDatabase(p.id)
	case (verb == verbCompare || verb == verbConfigure) && !d.canReachConfiguration(p):
		return failedResult(errNoQuorum)
	case verb == verbCompare:
		return d.compareConfiguration(p, desired)
	case verb == verbConfigure:
		d.stored = desired
	case verb == verbRestart:
		d.restartServer(p)
	}
	return rollout.ExecResult{}
}

// canReachConfiguration also counts the sidecars of servers that are still starting.
func (d *fakeDeclared) canReachConfiguration(p *fakePod) bool {
	votes := d.members.countCurrent(func(e *databaseMember) bool {
		return d.isVoting(e) && (d.runningPodOf(e) != nil || d.votesInSidecar(e)) && !d.partitioned[e.replica]
	})
	return d.profile.Hooks.Voting == nil || votes > d.voterCount()/2 && !d.partitioned[p.id]
}

func changedParameters(before, after map[string]string) []string {
	names := lists.SortedUnique(slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after)))
	return lists.Filter(names, func(name string) bool { return before[name] != after[name] })
}

// reloadedSettings returns the settings that need no restart.
func reloadedSettings(d dbconfig.Desired) map[string]string {
	settings, a := map[string]string{}, d.Archive
	for name, value := range map[string]int{"failoverTimeout": d.FailoverTimeoutSeconds, "synchronousStandbys": d.SynchronousStandbys} {
		if value != 0 {
			settings[name] = fmt.Sprint(value)
		}
	}
	settings["replication slots"] = strings.Join(d.ReadReplicas, ", ")
	if a == nil {
		return settings
	}
	settings[dbconfig.RetentionSetting], settings["archive.secret"] = fmt.Sprint(a.RetentionDays), a.Secret
	for name, value := range a.Repository {
		settings["archive."+name] = value
	}
	return settings
}

func (d *fakeDeclared) compareConfiguration(p *fakePod, desired dbconfig.Desired) rollout.ExecResult {
	canRestart := d.profile.Configuration.Restart != nil
	report := dbconfig.Report{Loaded: true, Changes: []dbconfig.Change{}, Problems: []string{}, Restarts: []dbconfig.Restart{}}
	for _, name := range changedParameters(d.stored.Parameters, desired.Parameters) {
		report.Changes = append(report.Changes, dbconfig.Change{
			Name: name, Before: d.stored.Parameters[name], After: desired.Parameters[name], Restart: canRestart,
		})
	}
	if before, after := d.stored.ClientAuthentication, desired.ClientAuthentication; !slices.Equal(before, after) {
		report.Changes = append(report.Changes, dbconfig.Change{
			Name: "clientAuthentication", Before: strings.Join(before, "; "), After: strings.Join(after, "; "),
		})
	}
	before, after := reloadedSettings(d.stored), reloadedSettings(desired)
	for _, name := range changedParameters(before, after) {
		report.Changes = append(report.Changes, dbconfig.Change{Name: name, Before: before[name], After: after[name]})
	}
	if pending := changedParameters(p.parameters, desired.Parameters); len(pending) > 0 && canRestart && p.ready {
		report.Restarts = []dbconfig.Restart{{Order: 1, Parameters: pending}}
		if d.leader == p.id {
			report.Restarts[0].Order = 2
		}
	}
	if p.restartVersion != p.mountedRestartVersion() {
		report.PodRestart = "it started with other scripts"
	}
	text, _ := json.Marshal(report) // strings and numbers always encode
	return rollout.ExecResult{Stdout: string(text)}
}

// restartServer keeps the replica's role, as configuration.restart must.
func (d *fakeDeclared) restartServer(p *fakePod) {
	d.sim.logf("the server of %s restarts", p.id)
	if p.ready && len(d.liveVoters())-1 <= d.voterCount()/2 && d.voterCount() > 2 {
		d.sim.reportViolation("the server of %s was restarted although the quorum needed it", p.id)
	}
	for _, e := range d.liveVoters() {
		if other := d.runningPodOf(e); d.leader == p.id && other != p && !maps.Equal(other.parameters, d.stored.Parameters) {
			d.sim.reportViolation("the server of the leader %s was restarted before that of %s", p.id, other.id)
		}
	}
	p.markUnready()
	p.scheduleReadinessProbe()
}

type profilePort struct{ *simulatedRun }

func (p profilePort) ReadSecret(_ context.Context, cluster string) (map[string]string, error) {
	p.sim.mu.Lock()
	defer p.sim.mu.Unlock()
	c := p.sim.clusters[cluster]
	if p.crashed || c.apiUnreachable {
		return nil, c.newUnreachableError()
	}
	return maps.Clone(c.generatedSecret), nil
}

func (p profilePort) WriteSecret(ctx context.Context, cluster string, data map[string]string) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "generated secret", func() error {
		p.checkLockAndIntent(cluster, "generated secret")
		c.generatedSecret = maps.Clone(data)
		return nil
	})
}

func (p profilePort) RandomValue() string {
	p.sim.mu.Lock()
	defer p.sim.mu.Unlock()
	return fmt.Sprint(p.sim.rng.Uint64())
}

// RunInImage accepts every image that can be pulled.
func (p profilePort) RunInImage(ctx context.Context, run rollout.ImageRun, _ func(string)) (rollout.ExecResult, error) {
	return rollout.ExecResult{}, p.sendWrite(ctx, p.sim.clusters[run.Cluster], "create image check Pod", func() error {
		p.checkLockAndIntent(run.Cluster, "image check")
		return nil
	})
}

// lacksGeneratedSecret reports whether the kubelet cannot create the pod's containers. It also checks that all copies are equal.
func (p *fakePod) lacksGeneratedSecret() bool {
	if !strings.Contains(p.printedTemplate(), "name:"+regions.GeneratedSecretName(p.sim.topology.Metadata.Name)) {
		return false
	}
	for _, other := range p.sim.clusters {
		if len(p.generatedSecret) > 0 && len(other.generatedSecret) > 0 && !maps.Equal(other.generatedSecret, p.generatedSecret) {
			p.sim.reportViolation("%s started with other generated secrets than those of another cluster", p.id)
			break
		}
	}
	return len(p.generatedSecret) == 0
}
