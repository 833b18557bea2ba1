// Package collector runs the queries on which plans and safety checks depend, and records in planner.Input.Evidence which of them
// succeeded. The CLI, the rollout engine and the simulator share it, each with its own connections.
//
// The planner decides what is needed (planner.MissingEvidence). queries.go has one query for each kind of evidence.
package collector

import (
	"context"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/accounts"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/database/leadership"
	"quorate.dev/quorate/planner/database/participation"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// Collector has the connections to one deployment. Evidence whose function is nil is unsupported.
type Collector struct {
	// Database.Timeout limits the first attempt of a query. A retry has the timeout that the profile sets.
	Database dbclient.Client
	// Quorum runs dbclient.Client.Quorum for the replicas.
	Quorum func(ctx context.Context, in planner.Input, running []regions.ReplicaID) []dboutput.QuorumStatus
	// ConfigMap reads a ConfigMap in the deployment's namespace. The data is nil if the ConfigMap does not exist.
	ConfigMap func(ctx context.Context, cluster, name string) (map[string]string, error)
	// ConfigMapClusters, if set, are the only clusters whose ConfigMaps are needed.
	ConfigMapClusters []string
	// GeneratedSecret reads the Secret with the profile's generatedSecrets. The data is empty if it does not exist.
	GeneratedSecret func(ctx context.Context, cluster string) (map[string]string, error)
	// Accounts reads the connection Secrets, and the databases and roles.
	Accounts accounts.Reader
	// ProxyReport runs the profile's endpoints.status in a pod.
	ProxyReport func(ctx context.Context, cluster, pod string) (string, error)
	// Backup finds the latest backup.
	Backup func(ctx context.Context, in planner.Input) planner.Backup
	// DryRunWrites and DryRunExpansions send server-side dry runs.
	DryRunWrites     func(ctx context.Context, cluster string, writes []regions.PlannedWrite) regions.Precheck
	DryRunExpansions func(ctx context.Context, cluster string, volumes []regions.Volume) regions.ExpansionPrecheck
	// DeniesVolumeAccess reports whether the user is known to lack the permission to modify PVs.
	DeniesVolumeAccess func(ctx context.Context, cluster string) bool
	// FindRetainedVolumes adds the retained volumes to the observations.
	FindRetainedVolumes func(ctx context.Context, observed []planner.Observation)
}

// Reset returns the input without the results of earlier queries, for a new observation of the clusters.
func Reset(in planner.Input) planner.Input {
	in.Evidence = evidence.Log{}
	in.Replication, in.Placement, in.Reports, in.Quorum, in.UpgradeBlockers, in.QuotaUsage, in.DataVersion = nil, nil, nil, nil, nil, nil,
		""
	in.Headroom, in.RemovalCheck, in.Leadership = planner.Headroom{}, planner.RemovalCheck{}, leadership.Selection{}
	in.ConfigMaps, in.Prechecks, in.ExpansionPrechecks, in.VolumesDenied, in.Hashes = nil, nil, nil, nil, nil
	in.Configuration, in.SecretOutdatedIn, in.Archive, in.Survivors = nil, nil, nil, nil
	in.Health, in.Participation, in.OutdatedScripts, in.UnfinishedImports = participation.Health{}, nil, nil, nil
	in.OutdatedProxies, in.BrokenProxies, in.SlotsAtRisk, in.Groups, in.Accounts = nil, nil, nil, nil, accounts.Summary{}
	return in
}

// Collect runs the queries, concurrently where they are independent. plan is the plan that needs them, or nil for an apply.
func (c Collector) Collect(ctx context.Context, in planner.Input, plan *planner.Plan, kinds ...evidence.Kind) planner.Input {
	// Other queries select their targets from these results.
	first := lists.Filter(kinds, func(k evidence.Kind) bool {
		return k == evidence.Members || k == evidence.RetainedVolumes || k == evidence.Scripts
	})
	for _, kind := range first {
		in = c.collectConcurrently(ctx, in, plan, []evidence.Kind{kind})
	}
	return c.collectConcurrently(ctx, in, plan, lists.Difference(kinds, first))
}

func (c Collector) collectConcurrently(ctx context.Context, in planner.Input, plan *planner.Plan, kinds []evidence.Kind) planner.Input {
	outcomes := make([]outcome, len(kinds))
	c.Database.RunConcurrently(len(kinds), 0, func(i int) { outcomes[i] = c.query(ctx, in, plan, kinds[i]) })
	for i, o := range outcomes {
		if in.Evidence = in.Evidence.With(kinds[i], c.classify(o.err)); o.store != nil {
			o.store(&in)
		}
	}
	return in
}

// ForApply collects the evidence that determines the steps of an apply, so that planner.Build usually runs only once.
func (c Collector) ForApply(ctx context.Context, in planner.Input) planner.Input {
	if planner.NeedsMemberList(in) {
		in = c.Collect(ctx, in, nil, evidence.Members)
	}
	// The results can call for further queries: the order of the repairs, or the obstacles to an upgrade restart.
	for kinds := planner.EvidenceForApply(in); len(kinds) > 0; kinds = planner.EvidenceForApply(in) {
		in = c.Collect(ctx, in, nil, kinds...)
	}
	if planner.NeedsPrecheck(in) {
		in = c.Collect(ctx, in, planner.Build(in), evidence.WriteDryRuns)
	}
	return in
}

// Plan builds a plan with all the evidence that its steps need, and returns it with that input. A failed query that defers a step is
// retried once.
func (c Collector) Plan(ctx context.Context, in planner.Input, build func(planner.Input) *planner.Plan) (planner.Input, *planner.Plan) {
	var retried []evidence.Kind
	for {
		plan := build(in)
		missing := planner.MissingEvidence(in, plan)
		queries := lists.Difference(missing, []evidence.Kind{evidence.WriteDryRuns})
		switch failed := lists.Difference(failedQueries(in, plan), retried); {
		case len(queries) > 0:
			in = c.Collect(ctx, in, plan, queries...)
		case len(failed) > 0 && ctx.Err() == nil:
			if slices.Contains(failed, evidence.Members) && in.Evidence[evidence.RemovalDryRun].Status != evidence.NotQueried {
				failed = lists.SortedUnique(append(failed, evidence.RemovalDryRun)) // it had no members to remove
			}
			retried, in.Prechecks = append(retried, failed...), nil
			in.Evidence = in.Evidence.With(evidence.WriteDryRuns, evidence.Result{}) // the deferred steps have writes too
			in = c.withProfileTimeouts().Collect(ctx, in, plan, failed...)
		case len(missing) > 0: // last, because all other evidence can change the writes
			in = c.Collect(ctx, in, plan, missing...)
		default:
			return in, plan
		}
	}
}

func (c Collector) withProfileTimeouts() Collector {
	c.Database.Timeout = 0
	return c
}

// failedQueries returns the queries because of which the plan defers steps.
func failedQueries(in planner.Input, plan *planner.Plan) []evidence.Kind {
	out := planner.FailedQueriesOfDeferredSteps(in, plan)
	for _, u := range plan.Unknown {
		if u.Defers && u.Evidence != evidence.StateKeys {
			out = append(out, u.Evidence)
		}
	}
	return lists.SortedUnique(out)
}
