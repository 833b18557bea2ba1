package simulator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety/collector"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// databaseClient returns a client that queries the simulated database without advancing the clock. The caller must hold f.mu.
func (f *Simulator) databaseClient(in planner.Input) dbclient.Client {
	return dbclient.Client{
		Topology: in.Topology, Port: in.Profile.SeedPort, Sequential: true,
		Forbidden: func(err error) bool { return errors.Is(err, rollout.ErrForbidden) },
		Exec: func(_ context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
			if !f.clusters[id.Cluster].pods[id.Pod()].canRun(argv) {
				return dboutput.Output{}, errors.New("container not running")
			}
			result := f.execInPod(id, argv)
			if err := f.queries.filterResult(argv, &result); err != nil {
				return dboutput.Output{}, err
			}
			out := result.Output()
			if strings.HasPrefix(out.Stderr, unknownStatement) {
				return out, fmt.Errorf("%w: %s", dbclient.ErrNotSimulated, out.Stderr)
			}
			return out, nil
		},
		OnError: func(_ context.Context, query, _ string, err error) {
			if _, malformed := errors.AsType[dbclient.ParseError](err); malformed {
				f.reportViolation("cannot query the simulated database's %s: %v", query, err)
			}
		},
	}
}

// newCollector returns the collector that the CLI uses, connected to the simulator. The caller must hold f.mu while it runs.
func (f *Simulator) newCollector(in planner.Input) collector.Collector {
	db := f.databaseClient(in)
	return collector.Collector{
		Database: db, ProxyReport: f.proxyReport, Accounts: accountsReader{f},
		Quorum: func(ctx context.Context, in planner.Input, running []regions.ReplicaID) []dboutput.QuorumStatus {
			return db.Quorum(ctx, in.EffectiveProfile().Hooks, running, func(ctx context.Context, id regions.ReplicaID,
				hook profiles.Hook,
			) dboutput.Output {
				out, _ := db.RunHook(ctx, dbclient.Pod{ID: id, Host: planner.Hostname(in.Topology, id)}, hook) // out includes the error
				return out
			})
		},
		ConfigMap: func(_ context.Context, cluster, name string) (map[string]string, error) {
			return f.readConfigMap(cluster, name)
		},
		GeneratedSecret: func(_ context.Context, cluster string) (map[string]string, error) {
			return maps.Clone(f.clusters[cluster].generatedSecret), nil
		},
		Backup: func(_ context.Context, in planner.Input) planner.Backup {
			if f.queries.latestBackup != nil {
				return f.queries.latestBackup()
			}
			return in.Backup // a rehearsal needs none
		},
		DryRunWrites: func(_ context.Context, cluster string, writes []regions.PlannedWrite) regions.Precheck {
			return dryRunWrites(f.clusters[cluster], writes)
		},
		DryRunExpansions: func(_ context.Context, cluster string, volumes []regions.Volume) regions.ExpansionPrecheck {
			return f.clusters[cluster].admission.dryRunResize(volumes)
		},
		DeniesVolumeAccess: func(_ context.Context, cluster string) bool {
			return f.clusters[cluster] != nil && f.clusters[cluster].pvAccessDenied
		},
		FindRetainedVolumes: func(context.Context, []planner.Observation) {}, // every observation of the simulator has them
	}
}

// queryFaults lets a test fail single queries, change their results, and supply the evidence that the simulator does not model.
type queryFaults struct {
	// exec may change the output of a read-only command in a pod, or return an error instead.
	exec      func(argv []string, result *rollout.ExecResult) error
	configMap error // of every read of a ConfigMap
	// editState changes every observation. It must not modify the state's slices and maps in place.
	editState    func(*regions.ClusterState)
	latestBackup func() planner.Backup
}

func (q queryFaults) filterResult(argv []string, result *rollout.ExecResult) error {
	if q.exec == nil {
		return nil
	}
	err := q.exec(argv, result)
	if err != nil {
		*result = rollout.ExecResult{}
	}
	return err
}

func (f *Simulator) readConfigMap(cluster, name string) (map[string]string, error) {
	c := f.clusters[cluster]
	if c.apiUnreachable {
		return nil, c.newUnreachableError()
	}
	for ref, object := range c.objects {
		if ref.IsBuiltinKind("ConfigMap") && ref.Name == name && f.queries.configMap == nil {
			values, _ := object["data"].(map[string]any)
			data := map[string]string{}
			for key, value := range values {
				data[key] = fmt.Sprint(value)
			}
			return data, nil
		}
	}
	return nil, f.queries.configMap
}

// ConfigMap implements rollout.ConfigMapReader.
func (r *simulatedRun) ConfigMap(_ context.Context, cluster, name string) (data map[string]string, err error) {
	r.sim.readLocked(func() { data, err = r.sim.readConfigMap(cluster, name) })
	return data, err
}

// Replan implements rollout.Replanner, with the options of the run's own input.
func (r *simulatedRun) Replan(ctx context.Context, plan *planner.Plan) (*planner.Plan, error) {
	f, in := r.sim, r.input
	crashed := false
	if f.readLocked(func() { crashed = r.crashed }); crashed {
		return nil, errProcessCrashed
	}
	if request, isRecovery := plan.Request.(planner.RecoveryRequest); isRecovery {
		if r.editReplannedInput != nil {
			in = r.editReplannedInput(in)
		}
		_, fresh := PlanRecovery(ctx, f, in, r.recoveryRun.file, request)
		return fresh, nil
	}
	_, fresh := PlanWithEvidence(ctx, f, f.Observe(in), func(in planner.Input) *planner.Plan {
		if r.editReplannedInput != nil {
			in = r.editReplannedInput(in)
		}
		return planner.Replan(plan, in)
	})
	return fresh, nil
}

// PlanWithEvidence builds a plan from the result of Simulator.Observe, and runs the queries that its steps need, as the CLI does.
func PlanWithEvidence(ctx context.Context, f *Simulator, in planner.Input, build func(planner.Input) *planner.Plan) (
	planner.Input, *planner.Plan,
) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, kind := range []evidence.Kind{evidence.WriteDryRuns, evidence.RemovalDryRun, evidence.ExpansionDryRuns} {
		in.Evidence = in.Evidence.With(kind, evidence.Result{}) // Observe has made these dry runs for an apply
	}
	in.Prechecks = nil
	return f.newCollector(in).Plan(ctx, in, build)
}

// execInPod runs a command in a pod that can run it.
func (f *Simulator) execInPod(id regions.ReplicaID, argv []string) rollout.ExecResult {
	if f.clusters[id.Cluster].pods[id.Pod()].sickness.serverDown && !isVoteCommand(argv) &&
		!slices.Contains([]string{verbAcknowledgements, verbCompare, verbConfigure}, simulatedVerb(argv)) {
		return failedResult("connection refused")
	}
	if f.isReloadCommand(argv) {
		return rollout.ExecResult{}
	}
	return f.databaseOf(id).execCommand(id, argv)
}

// canExec returns false for a nil pod.
func (p *fakePod) canExec() bool {
	return p != nil && p.isProcessRunning() && !p.sim.database.execDenied[p.id]
}
