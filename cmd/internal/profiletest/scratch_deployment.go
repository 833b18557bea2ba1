package profiletest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/helperpod"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/snapshotfile"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// build renders the scratch deployment with extra replicas, and isolates its objects. The result must not be used if there are refusals.
func (s scratchSpec) build(from *session.Session, extra int) (*session.Deployment, *isolation, error) {
	parsed, err := s.parse(from.File, from.AlsoRead, extra)
	if err != nil {
		return nil, nil, err
	}
	d, err := from.BuildScratchDeployment(parsed, func(r kustomize.Rendering) { s.retargetPatches(r, parsed.Topology.PoolNames()) })
	if err != nil {
		return nil, nil, fmt.Errorf("cannot build the scratch deployment: %w", err)
	}
	isolated := isolate(s, d.Desired[s.cluster.Name])
	d.Desired[s.cluster.Name] = isolated.objects
	return d, isolated, nil
}

// scratchDeployment is the target in a real cluster. It changes the deployment with the planner and the engine, as the commands do.
type scratchDeployment struct {
	// session has no notifications and no interrupt handling, and a temporary directory for its journals.
	session *session.Session
	cluster string
	// builds has the deployment for each number of extra replicas, so that later edits of the user's files have no effect.
	builds  [2]*session.Deployment
	current *session.Deployment
	// clusters is for the test's own commands, which intercept does not see.
	clusters  *session.Clusters
	intercept session.ExecInterceptor
	ca        session.EphemeralCA
	progress  io.Writer
}

func (d *scratchDeployment) observe(ctx context.Context, compare bool) (*session.Clusters, []planner.Observation, error) {
	w, observed, err := d.session.ConnectAndObserve(ctx, d.current, compare, session.EnableVoterQuery, func(w *session.Clusters) {
		w.InterceptExec, w.EphemeralCA, w.IsMaintenance = d.intercept, &d.ca, !compare
		w.EndpointsErr = nil // no other cluster connects to this API server
	})
	return w, observed, cmp.Or(err, session.UnreachableError(observed))
}

func (d *scratchDeployment) Apply(ctx context.Context, extra int) error {
	d.current = d.builds[extra]
	w, observed, err := d.observe(ctx, true)
	if err != nil {
		return err
	}
	w.PartialInput.AllowRemoval = []string{d.cluster}
	return d.runPlan(ctx, w, observed, planner.Build)
}

func (d *scratchDeployment) Restart(ctx context.Context) error {
	w, observed, err := d.observe(ctx, false)
	if err != nil {
		return err
	}
	return d.runPlan(ctx, w, observed, func(in planner.Input) *planner.Plan { return planner.BuildRestart(in, planner.Restart{}) })
}

func (d *scratchDeployment) Replace(ctx context.Context, id regions.ReplicaID) error {
	w, observed, err := d.observe(ctx, false)
	if err != nil {
		return err
	}
	return d.runPlan(ctx, w, observed, func(in planner.Input) *planner.Plan { return planner.BuildReplace(in, id) })
}

func (d *scratchDeployment) runPlan(ctx context.Context, w *session.Clusters, observed []planner.Observation,
	build func(planner.Input) *planner.Plan,
) error {
	plan := w.BuildPlan(ctx, observed, build)
	if len(plan.Refusals) > 0 {
		reasons := lists.Map(plan.Refusals, func(r planner.Refusal) string { return r.Message + " [" + r.Code + "]" })
		return errors.New("the plan was refused:\n" + strings.Join(reasons, "\n"))
	}
	if err := d.session.RunInstallPreflight(ctx, w, observed, plan, false); err != nil {
		return err
	}
	err := d.session.RunPlan(ctx, w, observed, plan, func(string) session.RunListener { return &waitReporter{out: d.progress} })
	return cmp.Or(err, session.DeferredStepsError(plan))
}

// waitReporter prints only what a run has been waiting for, and at most one line per interval.
type waitReporter struct {
	out     io.Writer
	printed time.Time
}

func (r *waitReporter) Event(e rollout.Event) {
	const interval = 10 * time.Second
	if r.printed = cmp.Or(r.printed, e.Time); e.Type == rollout.EventStepWait && e.Time.Sub(r.printed) >= interval {
		r.printed = e.Time
		fmt.Fprintf(r.out, "  step %d/%d: %s\n", e.Number, e.Total, texts.SafeLine(e.Message))
	}
}

func (*waitReporter) Finish(error) {}

func (*waitReporter) Close() {}

func (d *scratchDeployment) SetRunningReplicas(ctx context.Context, pool string, count int) error {
	client, scope := d.clusters.ByName[d.cluster], d.clusters.Scopes[d.cluster]
	state, err := d.Observe(ctx)
	if err != nil {
		return err
	}
	if _, err := client.SetRollout(ctx, scope.Namespace, pool, kube.RolloutFields{Replicas: count, Partition: count}, ""); err != nil {
		return err
	}
	fault := kube.Fault{Deployment: scope.Deployment, Namespace: scope.Namespace}
	for _, pod := range state.Pods {
		if pod.ID.Pool == pool && pod.ID.Ordinal >= count {
			fault.Pods = append(fault.Pods, pod.ID.Pod())
		}
	}
	return client.BeginFault(ctx, fault)
}

func (d *scratchDeployment) Observe(ctx context.Context) (regions.ClusterState, error) {
	return d.clusters.ByName[d.cluster].Observe(ctx, d.clusters.Scopes[d.cluster])
}

func (d *scratchDeployment) Exec(ctx context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
	result, err := d.clusters.Pods().Exec(ctx, id, argv)
	return result.Output(), err
}

func (d *scratchDeployment) CheckCertificates(ctx context.Context) error {
	w, observed, err := d.observe(ctx, false)
	if err != nil {
		return err
	}
	defer w.CloseTunnels()
	for _, checked := range session.NewCertificateIssuer(w).CheckReplicas(ctx, observed) {
		if checked.Problem != "" {
			return fmt.Errorf("the certificate of %s %s", checked.Replica, checked.Problem)
		}
	}
	return nil
}

func (d *scratchDeployment) VerifySnapshot(ctx context.Context, id regions.ReplicaID) error {
	w, path := d.clusters, filepath.Join(d.session.StateDir, "snapshot")
	if err := d.session.SaveSnapshot(ctx, w, id, path); err != nil {
		return err
	}
	file, err := snapshotfile.Check(ctx, path, w.Profile, snapshotfile.Options{})
	if err != nil {
		return err
	}
	template, err := helperpod.NewTemplate(w.Topology, w.Desired[d.cluster], id)
	if err != nil {
		return err
	}
	return template.VerifyInNamespace(ctx, w.ByName[d.cluster], w.Profile, file)
}
