package collector

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/accounts"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/database/leadership"
	"quorate.dev/quorate/planner/database/sharedsecret"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// outcome is the result of one query. store, if set, puts its value into the input, even a partial one.
type outcome struct {
	store func(*planner.Input)
	err   error
}

var (
	errNotInProfile = errors.New("the profile has no such query")
	errNotReported  = errors.New("the running version does not report it")
	errNoConnection = errors.New("the program that runs this plan cannot read it")
	errReadOnly     = errors.New("--read-only sends only GET requests")
)

func (c Collector) classify(err error) evidence.Result {
	return Classify(err, c.Database.Forbidden)
}

// Classify returns the result of a query that ended with err. isForbidden may be nil.
func Classify(err error, isForbidden func(error) bool) evidence.Result {
	status := evidence.Failed
	switch {
	case err == nil:
		return evidence.Result{Status: evidence.Known}
	case errors.Is(err, errNotInProfile), errors.Is(err, errNotReported), errors.Is(err, errNoConnection),
		errors.Is(err, dbclient.ErrNotSimulated):
		status = evidence.Unsupported
	case errors.Is(err, errReadOnly), isForbidden != nil && isForbidden(err):
		status = evidence.Forbidden
	}
	return evidence.Result{Status: status, Cause: strings.ReplaceAll(err.Error(), "\n", "; ")}
}

func (c Collector) query(ctx context.Context, in planner.Input, plan *planner.Plan, kind evidence.Kind) outcome {
	if in.ReadOnly && kind != evidence.ConfigMaps && kind != evidence.Backup && kind != evidence.RetainedVolumes {
		return outcome{err: errReadOnly}
	}
	query := map[evidence.Kind]func(context.Context, planner.Input, *planner.Plan) outcome{
		evidence.Groups:      c.groups,
		evidence.Replication: c.replicationRules, evidence.Placement: c.placement, evidence.Identities: c.identities,
		evidence.Reports: c.reports, evidence.Quorum: c.quorum, evidence.Members: c.members, evidence.DataVersion: c.dataVersion,
		evidence.DataSizes: c.dataSizes, evidence.DiskUsage: c.diskUsage, evidence.RemovalDryRun: c.removalDryRun,
		evidence.UpgradeBlockers: c.upgradeBlockers, evidence.ConfigMaps: c.configMaps, evidence.Backup: c.backup,
		evidence.WriteDryRuns: c.writeDryRuns, evidence.ExpansionDryRuns: c.expansionDryRuns,
		evidence.VolumePermissions: c.volumePermissions, evidence.RetainedVolumes: c.retainedVolumes, evidence.Leadership: c.leadership,
		evidence.SwitchoverTarget: c.leadership, evidence.Configuration: c.configuration, evidence.GeneratedSecret: c.generatedSecret,
		evidence.Archive: c.archive, evidence.Survivors: c.survivors, evidence.Health: c.health,
		evidence.Participation: c.participation, evidence.Scripts: c.scripts, evidence.Proxies: c.proxies, evidence.Slots: c.slots,
		evidence.Accounts: c.accounts, evidence.Hashes: c.hashes, evidence.Imports: c.imports,
	}[kind]
	if query == nil {
		return outcome{err: fmt.Errorf("quorate has no query for %s. Report this bug", kind)}
	}
	return query(ctx, in, plan)
}

func (c Collector) replicationRules(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	hooks := in.EffectiveProfile().Hooks
	hook := dboutput.VoterCountHook(hooks)
	if hook == nil {
		return outcome{err: errNotInProfile}
	}
	var rules []regions.ReplicationRule
	err := c.Database.QueryAndParse(ctx, in, "replication factor", *hook, func(stdout string) (err error) {
		rules, err = dboutput.ReadVoterCounts(hooks, stdout)
		return err
	})
	return outcome{func(in *planner.Input) { in.Replication = rules }, err}
}

// placement has the profile's timeout at once, because the query takes longer with more ranges, unless the database already failed to
// report its replication rules.
func (c Collector) placement(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	how := in.EffectiveProfile().Hooks.Placement
	if how == nil {
		return outcome{err: errNotInProfile}
	}
	if in.Evidence[evidence.Replication].Status != evidence.Failed {
		c.Database.Timeout = 0
	}
	var placing regions.RangePlacement
	err := c.Database.QueryAndParse(ctx, in, "voter placement", how.Hook, func(stdout string) (err error) {
		placing, err = dboutput.ReadPlacement(how.Hook, stdout)
		return err
	})
	if status := c.classify(err).Status; status != evidence.Known && status != evidence.Failed || errors.Is(err, dbclient.ErrNoReadyPod) {
		return outcome{err: err}
	}
	placing.Unknown = err != nil
	return outcome{func(in *planner.Input) { in.Placement = &placing }, err}
}

func (c Collector) identities(ctx context.Context, in planner.Input, plan *planner.Plan) outcome {
	reports, err := c.Database.ReportsIfIdentitiesDiffer(ctx, in.EffectiveProfile(), StatesToReport(in))
	if err != nil && len(reports) == 0 {
		if choice := c.selectTakeOver(ctx, in, plan); choice.TakesOver { // a stalled leader counts like one that is down
			reports, err = c.Database.ReportsIfIdentitiesDiffer(ctx, in.EffectiveProfile(),
				lists.Filter(StatesToReport(in), func(s regions.ClusterState) bool {
					return slices.ContainsFunc(s.MemberPods(), func(pod regions.PodState) bool {
						return pod.ID != choice.Leader && choice.Of(pod.ID).Err == nil
					})
				}))
		}
	}
	return outcome{func(in *planner.Input) { in.Reports = reports }, err}
}

// StatesToReport returns the reachable clusters of an installed database. It omits a context that points to the wrong cluster, where
// another deployment would look like a split brain.
func StatesToReport(in planner.Input) []regions.ClusterState {
	states := planner.ReachableStates(in.Observed)
	if in.ReadOnly || !regions.DatabaseHasData(in.Topology, states) {
		return nil
	}
	wrong := lists.Map(in.WrongClusters(), func(r planner.Refusal) string { return r.Cluster })
	return lists.Filter(states, func(s regions.ClusterState) bool { return !slices.Contains(wrong, s.Cluster) })
}

// reports cannot fail as a whole: each report says whether its replica responded.
func (c Collector) reports(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	reports := c.Database.ReplicaReports(ctx, in.EffectiveProfile(), planner.ReachableStates(in.Observed))
	return outcome{store: func(in *planner.Input) { in.Reports = reports }}
}

// leadership also selects the target of a switchover.
func (c Collector) leadership(ctx context.Context, in planner.Input, plan *planner.Plan) outcome {
	if in.Profile.Hooks.LeadershipTransfer == nil {
		return outcome{err: errNotInProfile}
	}
	var candidates [][]regions.ReplicaID
	if plan != nil {
		if request, is := plan.Request.(planner.Switchover); is {
			c, candidates = c.withProfileTimeouts(), append(candidates, request.Candidates(in.Topology))
		}
	}
	choice := c.Database.SelectSuccessor(ctx, in.EffectiveProfile(), StatesToReport(in), candidates)
	return outcome{func(in *planner.Input) { in.Leadership = choice }, leadershipError(choice.Status)}
}

// selectTakeOver returns the zero value unless the plan is a switchover that can replace a leader without its help.
func (c Collector) selectTakeOver(ctx context.Context, in planner.Input, plan *planner.Plan) leadership.Selection {
	if how := in.Profile.Hooks.LeadershipTransfer; plan != nil && how != nil && how.TakeOver != nil {
		if _, is := plan.Request.(planner.Switchover); is {
			c.leadership(ctx, in, plan).store(&in)
			return in.Leadership
		}
	}
	return leadership.Selection{}
}

// leadershipError returns nil if any replica responded.
func leadershipError(s leadership.Status) error {
	errs := lists.Map(s.Replicas, func(r leadership.Replica) error { return r.Err })
	if slices.Contains(errs, nil) {
		return nil
	}
	return cmp.Or(append(errs, dbclient.ErrNoReadyPod)...)
}

// configuration has the profile's timeout at once, because it may validate the configuration.
func (c Collector) configuration(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	if in.Profile.Configuration == nil {
		return outcome{err: errNotInProfile}
	}
	reports, err := c.withProfileTimeouts().Database.CompareConfiguration(ctx, in.EffectiveProfile(), StatesToReport(in))
	return outcome{func(in *planner.Input) { in.Configuration = reports.Overruling(in.OutdatedScripts) }, err}
}

func (c Collector) scripts(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	if in.Profile.Scripts == nil {
		return outcome{err: errNotInProfile}
	}
	outdated, err := c.Database.OutdatedScripts(ctx, in, StatesToReport(planner.WithoutRemovedClusters(in)))
	return outcome{func(in *planner.Input) { in.OutdatedScripts = outdated }, err}
}

// The seconds for which a plan and a status wait for the repository. A repository that hangs must not hide the rest of a status.
const planArchiveWait, statusArchiveWait = 25, 2

func (c Collector) archive(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	return c.withProfileTimeouts().archiveStatus(ctx, in, planArchiveWait)
}

func (c Collector) archiveStatus(ctx context.Context, in planner.Input, wait int) outcome {
	if in.Profile.Archive == nil {
		return outcome{err: errNotInProfile}
	}
	reports, err := c.Database.ArchiveReports(ctx, in.EffectiveProfile(), StatesToReport(planner.WithoutRemovedClusters(in)),
		archive.Request{Operation: archive.Status, WaitSeconds: wait})
	return outcome{func(in *planner.Input) { in.Archive = reports }, err}
}

func (c Collector) survivors(ctx context.Context, in planner.Input, plan *planner.Plan) outcome {
	request := archive.Request{Operation: archive.Inspect}
	if recovery, is := plan.Request.(planner.RecoveryRequest); is {
		request.RecoveryOptions = recovery.Archive
	}
	reports, err := c.withProfileTimeouts().Database.ArchiveReports(ctx, in.EffectiveProfile(),
		StatesToReport(planner.WithoutRemovedClusters(in)), request)
	return outcome{func(in *planner.Input) { in.Survivors = reports }, err}
}

// accounts keeps no password. The CA bundles can be compared even if the database is unavailable.
func (c Collector) accounts(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	if c.Accounts == nil {
		return outcome{err: errNoConnection}
	}
	var summary accounts.Summary
	observed, err := accounts.Observe(ctx, c.Accounts,
		accounts.Deployment{Topology: in.Topology, Desired: in.Desired, States: planner.ReachableStates(in.Observed)})
	if err == nil {
		summary = observed.Decide(accounts.Rotation{}).Summary
	} else if observed != nil {
		summary.IsTrustOutdated, summary.Problems = observed.IsTrustOutdated(), observed.UnusablePasswords()
	}
	return outcome{func(in *planner.Input) { in.Accounts = summary }, err}
}

// generatedSecret keeps no value of the Secret.
func (c Collector) generatedSecret(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	if c.GeneratedSecret == nil {
		return outcome{err: errNoConnection}
	}
	copies := sharedsecret.Copies{}
	for _, state := range planner.ReachableStates(in.Observed) {
		data, err := c.GeneratedSecret(ctx, state.Cluster)
		if err != nil {
			return outcome{err: err}
		}
		copies[state.Cluster] = data
	}
	agreed, err := copies.Agreed(in.Profile.GeneratedSecrets)
	outdated := copies.Outdated(in.Profile.GeneratedSecrets, agreed)
	return outcome{func(in *planner.Input) { in.SecretOutdatedIn = outdated }, err}
}

func (c Collector) quorum(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	running := planner.ReplicasToQueryForQuorum(in)
	switch {
	case len(running) == 0:
		return outcome{}
	case c.Quorum == nil:
		return outcome{err: errNoConnection}
	}
	statuses := c.Quorum(ctx, in, running)
	return outcome{store: func(in *planner.Input) { in.Quorum = statuses }}
}

func (c Collector) members(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	if in.Profile.Members.List == nil {
		return outcome{err: errNotInProfile}
	}
	observed, err := c.Database.Members(ctx, in)
	return outcome{func(in *planner.Input) { in.Observed = observed }, err}
}

func (c Collector) dataVersion(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	rules := in.EffectiveProfile().Upgrade
	hook := rules.Version
	if rules.Finalization != nil {
		hook = &rules.Finalization.Version
	}
	if hook == nil {
		return outcome{err: errNotInProfile}
	}
	var version string
	responded := false
	c.Database.OnError = nil // output without a version is not malformed
	err := c.Database.QueryAndParse(ctx, in, "data version", *hook, func(stdout string) (err error) {
		version, err = hook.Extract(stdout)
		responded = true
		return err
	})
	if err != nil && responded && rules.Finalization == nil { // a replica already runs a version from before the field was added
		err = errNotReported
	}
	return outcome{func(in *planner.Input) { in.DataVersion = version }, err}
}

func (c Collector) dataSizes(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	how := in.EffectiveProfile().Hooks.Quota
	if how == nil {
		return outcome{err: errNotInProfile}
	}
	states := planner.ReachableStates(in.Observed)
	sizes, errs := make([][]dboutput.QuotaUsage, len(states)), make([]error, len(states))
	c.Database.RunConcurrently(len(states), 0, func(i int) {
		errs[i] = c.Database.StorageUsage(ctx, states[i], how.Show, func(stdout string) (err error) {
			sizes[i], err = dboutput.ReadQuotaUsage(*how, stdout)
			return err
		})
		c.Database.ReportQueryError(ctx, "size", states[i].Cluster, errs[i])
	})
	space := dboutput.MajorityQuotaUsage(sizes)
	if len(space) == 0 {
		return outcome{err: cmp.Or(append(errs, errors.New("no majority of the clusters reported the same members"))...)}
	}
	return outcome{store: func(in *planner.Input) { in.QuotaUsage = space }}
}

// hashes has the profile's timeout at once, because the query reads all data.
func (c Collector) hashes(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	how := in.EffectiveProfile().Members.Recovery
	if how == nil || how.Hashes == nil {
		return outcome{err: errNotInProfile}
	}
	hashes, err := c.withProfileTimeouts().Database.DataHashes(ctx, *how.Hashes, StatesToReport(in))
	return outcome{func(in *planner.Input) { in.Hashes = hashes }, err}
}

func (c Collector) diskUsage(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	how := in.EffectiveProfile().Hooks.DiskUsage
	if how == nil {
		return outcome{err: errNotInProfile}
	}
	var room planner.Headroom
	err := c.Database.QueryAndParse(ctx, in, "disk usage", how.Show, func(stdout string) (err error) {
		room.Disks, err = dboutput.ReadDisks(*how, stdout)
		return err
	})
	if err != nil {
		room.Problem = err.Error()
	}
	return outcome{func(in *planner.Input) { in.Headroom = room }, err}
}

func (c Collector) removalDryRun(ctx context.Context, in planner.Input, plan *planner.Plan) outcome {
	check, err := c.Database.CheckRemoval(ctx, in, planner.ReplicasToDryRun(in, plan)...)
	return outcome{func(in *planner.Input) { in.RemovalCheck = check }, err}
}

// upgradeBlockers cannot fail as a whole: a query that fails becomes one of the blockers.
func (c Collector) upgradeBlockers(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	obstacles := c.Database.UpgradeBlockers(ctx, in)
	return outcome{store: func(in *planner.Input) { in.UpgradeBlockers = obstacles }}
}

// perCluster calls query for each cluster's request, concurrently.
func perCluster[Request, Response any](c Collector, requests map[string]Request, query func(string, Request) Response) map[string]Response {
	clusters := slices.Sorted(maps.Keys(requests))
	responses := make([]Response, len(clusters))
	c.Database.RunConcurrently(len(clusters), 0, func(i int) { responses[i] = query(clusters[i], requests[clusters[i]]) })
	out := map[string]Response{}
	for i, cluster := range clusters {
		out[cluster] = responses[i]
	}
	return out
}

func (c Collector) configMaps(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	names := planner.ConfigMapsToRead(in, c.ConfigMapClusters...)
	if len(names) > 0 && c.ConfigMap == nil {
		return outcome{err: errNoConnection}
	}
	type response struct {
		objects []map[string]any
		errs    []error
	}
	responses := perCluster(c, names, func(cluster string, names []string) (r response) {
		for _, name := range names {
			switch data, err := c.ConfigMap(ctx, cluster, name); {
			case err != nil:
				r.errs = append(r.errs, fmt.Errorf("ConfigMap %s in %s: %w", texts.SafeValue(name), cluster, err))
			case data != nil:
				r.objects = append(r.objects, configMapObject(name, data))
			}
		}
		return r
	})
	found := map[string][]map[string]any{}
	var worst error
	for _, cluster := range slices.Sorted(maps.Keys(responses)) {
		found[cluster] = responses[cluster].objects
		for _, err := range responses[cluster].errs {
			if c.classify(worst).Status != evidence.Failed { // a denied read must not hide a failed one
				worst = err
			}
		}
	}
	return outcome{func(in *planner.Input) { in.ConfigMaps = found }, worst}
}

func configMapObject(name string, data map[string]string) map[string]any {
	values := map[string]any{}
	for key, value := range data {
		values[key] = value
	}
	return map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": name}, "data": values}
}

// problemError returns a failure that a result reports in a field of its own.
func problemError(problem string) error {
	if problem == "" {
		return nil
	}
	return errors.New(problem)
}

func (c Collector) backup(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	if c.Backup == nil {
		return outcome{err: errNoConnection}
	}
	backup := c.Backup(ctx, in)
	return outcome{func(in *planner.Input) { in.Backup = backup }, problemError(backup.Problem)}
}

func (c Collector) writeDryRuns(ctx context.Context, in planner.Input, plan *planner.Plan) outcome {
	if c.DryRunWrites == nil {
		return outcome{err: errNoConnection}
	}
	results := perCluster(c, planner.WritesToPrecheck(in, plan), func(cluster string, writes []regions.PlannedWrite) regions.Precheck {
		return c.DryRunWrites(ctx, cluster, writes)
	})
	var problem string
	for _, cluster := range slices.Sorted(maps.Keys(results)) {
		problem = cmp.Or(problem, results[cluster].Problem)
	}
	return outcome{func(in *planner.Input) { in.Prechecks = results }, problemError(problem)}
}

func (c Collector) expansionDryRuns(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	if c.DryRunExpansions == nil {
		return outcome{err: errNoConnection}
	}
	requests := planner.VolumesToCheck(planner.WithoutRemovedClusters(in))
	offers := perCluster(c, requests, func(cluster string, volumes []regions.Volume) regions.ExpansionPrecheck {
		return c.DryRunExpansions(ctx, cluster, volumes)
	})
	var problem string
	for _, cluster := range slices.Sorted(maps.Keys(offers)) {
		problem = cmp.Or(problem, offers[cluster].Problem)
	}
	return outcome{func(in *planner.Input) { in.ExpansionPrechecks = offers }, problemError(problem)}
}

func (c Collector) volumePermissions(ctx context.Context, in planner.Input, plan *planner.Plan) outcome {
	if c.DeniesVolumeAccess == nil {
		return outcome{err: errNoConnection}
	}
	clusters := planner.ClustersRetainingVolumes(in, plan)
	denied := make([]string, len(clusters))
	c.Database.RunConcurrently(len(clusters), 0, func(i int) {
		if c.DeniesVolumeAccess(ctx, clusters[i]) {
			denied[i] = clusters[i]
		}
	})
	return outcome{store: func(in *planner.Input) { in.VolumesDenied = lists.Difference(denied, []string{""}) }}
}

// retainedVolumes marks a cluster as unreachable if its volumes cannot be listed.
func (c Collector) retainedVolumes(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	if c.FindRetainedVolumes == nil {
		return outcome{err: errNoConnection}
	}
	observed := slices.Clone(in.Observed)
	c.FindRetainedVolumes(ctx, observed)
	return outcome{store: func(in *planner.Input) { in.Observed = observed }}
}
