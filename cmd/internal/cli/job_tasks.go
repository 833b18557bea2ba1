package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"quorate.dev/quorate/cmd/internal/report"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbimport"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

const errNoAgreedTopology = postponedError("the same topology is not recorded in a majority of clusters")

func (c *jobCmd) backupWork() jobWork {
	return jobWork{
		isEligible: func(ctx context.Context, w *session.Clusters, observed []planner.Observation) bool {
			return w.HasOwnBackupSource(ctx, observed)
		},
		needs: "has the primary or, for a snapshot, a healthy member",
		run: func(ctx context.Context, _ session.Election) error {
			if c.stage == "" {
				return c.runNested(ctx, backupCreateCommand)
			}
			return c.runNested(ctx, backupCreateCommand, snapshotFile, "--receipt", receiptFile, "--prefer-cluster", c.cluster)
		},
	}
}

func (c *jobCmd) drillWork(ctx context.Context, args []string) (jobWork, error) {
	name, o, err := c.parseScheduledDrill(args) //nolint:contextcheck // only a drill file is read with a context
	if err != nil {
		return jobWork{}, err
	}
	if o.autoApprove = true; name == restoreDrill {
		c.session.RemoveOwnScratch(ctx, o.restore.InNamespace)
		return c.restoreDrillWork(o), nil
	}
	c.needsDiagnostics, c.session.PlanOptions = true, c.planOptions.plannerInput()
	return jobWork{
		isEligible: func(_ context.Context, w *session.Clusters, _ []planner.Observation) bool {
			return w.Topology.RegionOf(c.cluster) != o.target || len(w.Topology.Spec.Regions) == 1
		},
		needs: "is outside the target region",
		run: func(ctx context.Context, e session.Election) error {
			if err := c.checkFailureDrillMayStart(e); err != nil {
				return err
			}
			c.beginDrillReport()
			return drillCmd{c.app}.runDrill(ctx, name, o)
		},
	}, nil
}

// checkFailureDrillMayStart keeps a drill from waiting under the lock, and then injecting its failure at an unexpected time.
func (c *jobCmd) checkFailureDrillMayStart(e session.Election) error {
	switch pause := regions.ActivePause(planner.ReachableStates(e.Observed)); {
	case pause != nil:
		return postponedError(pause.Reason())
	case !e.Clusters.IsTopologyAgreed():
		return errNoAgreedTopology
	case !e.Clusters.Topology.Spec.Rollout.NextWindowStart(c.now()).IsZero():
		return withFallbackHint(errors.New("the drill is scheduled outside rollout.windows"), "change its cron expression")
	}
	return nil
}

func (c *jobCmd) restoreDrillWork(o drillOptions) jobWork {
	preferred := o.restore.Cluster
	o.restore.Cluster = c.cluster
	return jobWork{
		isEligible: func(_ context.Context, w *session.Clusters, observed []planner.Observation) bool {
			canRestore := func(cluster string) bool {
				_, isEvacuated := planner.EvacuationOf(cluster, observed, c.now())
				return !isEvacuated && slices.Contains(planner.ReachableClusters(observed), cluster) &&
					slices.ContainsFunc(w.Topology.MemberReplicas(), func(r regions.Replica) bool { return r.ID.Cluster == cluster })
			}
			return canRestore(c.cluster) && (preferred == c.cluster || !canRestore(preferred))
		},
		needs: "has members and matches restore-in",
		run: func(ctx context.Context, _ session.Election) error {
			c.beginDrillReport()
			return drillCmd{c.app}.runRestoreDrill(ctx, o)
		},
	}
}

func (c *jobCmd) beginDrillReport() {
	if c.stage == "" {
		return
	}
	c.reports.Recorder = report.NewRecorder(c.session.Command, Version, c.now)
	for _, extension := range report.FileExtensions() {
		c.reports.files = append(c.reports.files, reportFile+extension)
	}
}

// renewCertificates runs in every cluster, because only that cluster's Job can read its copy of the CA.
func (c *jobCmd) renewCertificates(ctx context.Context) error {
	w, observed, err := c.session.LoadAndObserve(ctx, false, session.EnableRenewalReads)
	if err != nil {
		return err
	}
	if reason := w.ReasonIfInactive(observed); reason != "" {
		return postponedError(reason)
	}
	if err := c.checkReady(observed); err != nil {
		return err
	}
	return c.runScheduledPlan(ctx, preparePlan(ctx, w, observed, func(in planner.Input) *planner.Plan {
		return planner.BuildScheduledRenewal(in, c.cluster)
	}))
}

func (c *jobCmd) runScheduledPlan(ctx context.Context, p preparedPlan) error {
	switch err := postponement(p.plan.Refusals); {
	case err != nil:
		return err
	case p.plan.Empty() && len(p.plan.Refusals) == 0:
		return nil
	case !p.clusters.IsTopologyAgreed():
		return errNoAgreedTopology
	}
	p.clusters.IsMaintenance = true
	return c.planAndRun(ctx, changeRequest{
		approvalOptions: approvalOptions{autoApprove: true}, buildPlan: func(context.Context) (preparedPlan, error) { return p, nil },
	})
}

func (c *jobCmd) leaderWork(args []string) (jobWork, error) {
	flags := pflag.NewFlagSet(schedules.Leader, pflag.ContinueOnError)
	healthyFor := flags.Duration("healthy-for", schedules.DefaultHealthyFor, "")
	return jobWork{
		isEligible: func(context.Context, *session.Clusters, []planner.Observation) bool { return true },
		run: func(ctx context.Context, _ session.Election) error {
			return c.returnLeader(ctx, max(*healthyFor, time.Second))
		},
	}, flags.Parse(args)
}

// returnLeader moves the leader to the first replica in a more preferred region whose plan is not refused.
func (c *jobCmd) returnLeader(ctx context.Context, healthyFor time.Duration) error {
	w, observed, err := c.session.LoadAndObserve(ctx, false, session.EnableVoterQuery)
	if err != nil {
		return err
	}
	leader := w.QueryLeader(ctx, observed)
	if leader == (regions.ReplicaID{}) {
		return postponedError("no replica reports that it is the leader")
	}
	candidates := planner.LeaderReturnCandidates(w.Topology, leader)
	if len(candidates) == 0 {
		return nil
	}
	var reasons []string
	for _, id := range candidates {
		w.Postponement = func(ctx context.Context, w *session.Clusters, observed []planner.Observation) string {
			return cmp.Or(reasonIfImporting(ctx, w), statusCmd{c.app}.collectStatus(ctx, w, observed, nil).WarningAbout(id))
		}
		if reason := w.Postponement(ctx, w, observed); reason != "" {
			reasons = append(reasons, reason)
			continue
		}
		p := preparePlan(ctx, w, observed, func(in planner.Input) *planner.Plan {
			return planner.BuildSwitchover(in, planner.Switchover{Replica: id, HealthyFor: healthyFor})
		})
		if len(p.plan.Refusals) == 0 && len(p.plan.Held) == 0 {
			return c.runScheduledPlan(ctx, p)
		}
		reasons = append(reasons, p.plan.FirstObstacle())
	}
	return postponedError(fmt.Sprintf("the leader stays at %s: %s", leader, reasons[0]))
}

func reasonIfImporting(ctx context.Context, w *session.Clusters) string {
	if w.Profile.Import == nil {
		return ""
	}
	found, err := w.NewImporter().Status(ctx, "")
	if err != nil {
		return fmt.Sprintf("cannot tell whether an import is running: %v", err)
	}
	if slices.ContainsFunc(found.Imports, func(i dbimport.Import) bool { return i.State != dbimport.Done }) {
		return "an import is running"
	}
	return ""
}
