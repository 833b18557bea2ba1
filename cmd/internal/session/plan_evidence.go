package session

import (
	"context"
	"fmt"
	"io"
	"maps"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety/collector"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// collector connects the evidence collector to the clusters.
func (w *Clusters) collector() collector.Collector {
	return collector.Collector{
		Database: w.database(), ConfigMap: w.readConfigMap, Backup: w.findLatestBackup, DeniesVolumeAccess: w.deniesVolumeAccess,
		FindRetainedVolumes: w.FindRetainedVolumes, Quorum: w.queryQuorum, GeneratedSecret: profilePort{w}.ReadSecret,
		ProxyReport: proxiesPort{w}.Report, Accounts: accountsPort{w},
		DryRunWrites: func(ctx context.Context, cluster string, writes []regions.PlannedWrite) regions.Precheck {
			c, scope := w.clientAndScope(cluster)
			return c.Precheck(ctx, scope, writes)
		},
		DryRunExpansions: func(ctx context.Context, cluster string, volumes []regions.Volume) regions.ExpansionPrecheck {
			c, scope := w.clientAndScope(cluster)
			return c.DryRunPVCExpansion(ctx, scope.Namespace, volumes)
		},
	}
}

// CollectEvidence returns the input for the observations with the results of the queries. It does not store them.
func (w *Clusters) CollectEvidence(ctx context.Context, observed []planner.Observation, kinds ...evidence.Kind) planner.Input {
	return w.collector().Collect(ctx, w.PlanInput(observed), nil, kinds...)
}

// keepEvidence makes PlanInput return the input's query results, and copies those that are part of the observations.
func (w *Clusters) keepEvidence(in planner.Input, observed []planner.Observation) {
	copy(observed, in.Observed)
	w.PartialInput, w.PartialInput.Observed = in, nil
}

// forgetEvidence discards the query results for an earlier observation.
func (w *Clusters) forgetEvidence() {
	w.PartialInput = collector.Reset(w.PartialInput)
	w.PartialInput.Backup = planner.Backup{Waived: w.RollbackFrom != ""}
}

// BuildPlan builds a plan with the evidence that its steps need. Every plan that is shown or run is built through it.
func (w *Clusters) BuildPlan(ctx context.Context, observed []planner.Observation, build func(planner.Input) *planner.Plan) *planner.Plan {
	if !w.comparesOverlays {
		w.forgetEvidence()
	}
	defer (&noticePrinter{out: w.Narration}).printFuncIfSlow(func() string { return "waiting for the queries of the safety checks" })()
	in, plan := w.collector().Plan(ctx, w.PlanInput(observed), build)
	w.keepEvidence(in, observed)
	if plan.IsRefusedDuringSplitBrain() {
		planner.AddQuorumFindings(plan, w.PlanInput(observed))
	}
	return plan
}

// readConfigMap returns nil if the ConfigMap does not exist.
func (w *Clusters) readConfigMap(ctx context.Context, cluster, name string) (map[string]string, error) {
	c, scope := w.clientAndScope(cluster)
	read, err := c.ReadConfigMap(ctx, scope.Namespace, name)
	if err != nil || !read.Exists {
		return nil, kube.WithoutClusterName(err)
	}
	data := map[string]string{}
	maps.Copy(data, read.Data)
	return data, nil
}

// evidencePort gives the engine what it needs to repeat the safety checks.
type evidencePort struct {
	w *Clusters
	// observed are the observations from which the plan was built.
	observed []planner.Observation
	// rediscovers is w.removedClusters.rediscover from before the run.
	rediscovers bool
}

func (p evidencePort) ConfigMap(ctx context.Context, cluster, name string) (map[string]string, error) {
	data, err := p.w.readConfigMap(ctx, cluster, name)
	if isForbidden(err) {
		err = fmt.Errorf("%w: %w", rollout.ErrForbidden, err)
	}
	return data, err
}

// lostClusterTimeout limits the attempt to read a cluster on whose loss a plan relies.
const lostClusterTimeout = 5 * time.Second

func (p evidencePort) Replan(ctx context.Context, plan *planner.Plan) (*planner.Plan, error) {
	w := p.w.copyForReplanning()
	w.removedClusters.rediscover = p.rediscovers
	for _, o := range p.observed {
		if o.Unreachable != "" {
			w.wasUnreachable[o.Cluster] = !plan.SkipsAsUnreachable(o.Cluster)
		}
	}
	var observed []planner.Observation
	var err error
	if plan.Recovery != nil {
		observed, err = w.observeAgainForRecovery(ctx)
	} else {
		observed, err = w.Observe(ctx, w.comparesOverlays)
	}
	if err != nil {
		return nil, err
	}
	fresh := w.BuildPlan(ctx, observed, func(in planner.Input) *planner.Plan { return planner.Replan(plan, in) })
	if w.Postponement != nil {
		fresh.Postpone(w.Postponement(ctx, w, observed))
	}
	return fresh, context.Cause(ctx)
}

// copyForReplanning returns clusters that share the connections, but nothing that an observation changes while the run reads it.
func (w *Clusters) copyForReplanning() *Clusters {
	out := &Clusters{
		Deployment: new(*w.Deployment), ObserveOptions: w.ObserveOptions, RunOptions: w.RunOptions, ByName: maps.Clone(w.ByName),
		Scopes: maps.Clone(w.Scopes), Now: w.Now, Log: w.Log, Narration: io.Discard, PartialInput: w.PartialInput,
		InterceptExec: w.InterceptExec, EphemeralCA: w.EphemeralCA, profileGuard: w.profileGuard, removedClusters: w.removedClusters,
		tombstones: w.tombstones, comparesOverlays: w.comparesOverlays, wasUnreachable: map[string]bool{}, hasFixedValues: true,
		job: w.job,
	}
	out.caState.Next, out.removedClusters.connectErrors = w.caState.Next, maps.Clone(w.removedClusters.connectErrors)
	out.removedClusters.connect = func(l regions.RemovedCluster) error {
		return out.connectRemovedCluster(l.Cluster, w.tombstones.kubeconfig, w.tombstones.options)
	}
	if w.Topology.MountsCertificates() { // planner.SetTrustAnnotation edits the pod templates
		out.Desired = planner.CopyDesired(w.Desired)
	}
	return out
}

// withVersionAndSizes returns the input of a read-only observation with the two query results that can refuse a rollback.
func (w *Clusters) withVersionAndSizes(ctx context.Context, observed []planner.Observation) planner.Input {
	in := collector.Reset(w.PlanInput(observed))
	return w.collector().Collect(ctx, in, nil, lists.Filter(planner.EvidenceForApply(in), func(k evidence.Kind) bool {
		return k == evidence.DataVersion || k == evidence.DataSizes
	})...)
}
