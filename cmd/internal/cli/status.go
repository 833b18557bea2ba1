package cli

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety"
)

type statusCmd struct{ *app }

func statusCommand(a *app) *cobra.Command {
	c := statusCmd{a}
	var watch, check bool
	cmd := &cobra.Command{
		Use: "status", SuggestFor: []string{"rollout status"},
		Short: "Show the health, replicas and fault tolerance of the database",
		Long: "Show the current state of the deployment in all clusters.\n\n" +
			"The first line gives the overall state and, if action is needed, the command to run. In JSON output, the `state` field has " +
			"the corresponding code. The details show each cluster's replicas and why any are not ready, their DNS records, the lock " +
			"holder, the current fault tolerance, the highest disk usage, and PVCs that differ from the topology. For a database " +
			"with a single leader, they also show each replica's role and replication lag.\n\n" +
			"The command is read-only and takes no lock. It exits with code 19 if the database is unavailable, read-only, " +
			"corrupt or in a split brain. Otherwise, it exits with 17 if a cluster is unreachable, and with 19 if the quorum " +
			"is unknown.\n\n" +
			"With --check, it also exits with code 19 if the survival goal is not met or cannot be determined. An evacuated region and " +
			"a drill count as outages.\n\n" +
			"With --watch, the output updates in place in a terminal. Otherwise, each change prints a new block or a line of JSON. " +
			"Ctrl-C exits with code 0.",
		Example: "  quorate status\n  quorate status --check\n  quorate status --watch\n  quorate status -o json",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if watch {
				return c.watchStatus(cmd.Context())
			}
			return c.printStatus(cmd.Context(), check)
		},
	}
	addStatusTimeoutFlag(cmd, a)
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "update the status after every change, until interrupted")
	cmd.Flags().BoolVar(&check, "check", false, "exit with code 19 unless the survival goal is met")
	cmd.MarkFlagsMutuallyExclusive("check", "watch")
	return cmd
}

func (a statusCmd) printStatus(ctx context.Context, check bool) error {
	w, observed, err := a.session.LoadAndObserve(ctx, false, session.EnableVoterQuery, session.EnableCertMountChecks)
	if err != nil {
		return err
	}
	// cloned, so that a mismatched cluster in an evacuated region is not marked unreachable
	mismatchErr := w.VerifyClusterIdentities(slices.Clone(observed))
	status := a.collectStatus(ctx, w, observed, mismatchErr)
	status.Rollback = a.session.SuggestRollback(ctx, w, observed)
	dnsErr := a.addDNSStatus(ctx, w, observed, status)
	var checkErr error
	if check {
		status.Check = new(status.CheckSurvival())
		checkErr = newSurvivalCheckError(*status.Check)
	}
	if a.wantsJSON() {
		if err := status.WriteJSON(a.out); err != nil {
			return err
		}
	} else {
		status.WriteText(a.out, a.stdoutStyle())
	}
	unreachableErr := session.BriefUnreachableError(observed)
	if unreachableErr != nil {
		unreachableErr = session.WithRestoreRegionsHint(unreachableErr, status.RestorableRegions(), nextStepHint(unreachableErr))
	}
	var outageErr error
	if state := status.Outage(); state != "" && (state != condition.QuorumUnknown || unreachableErr == nil) {
		outageErr = failure.WithHint(outageError(state), "follow the step in the status above")
	}
	return cmp.Or(checkErr, mismatchErr, outageErr, unreachableErr, dnsErr)
}

// outageError is the state of a database that does not serve.
type outageError condition.Code

func (e outageError) Error() string { return "the database is in the state " + string(e) }

// survivalCheckError reports that the survival goal is not met or cannot be determined.
type survivalCheckError struct{ check safety.SurvivalCheck }

func (e survivalCheckError) Error() string {
	if e.check.Result == safety.GoalUnknown {
		return "cannot determine whether the survival goal is met: " + e.check.Message
	}
	return "the survival goal (" + string(e.check.Goal) + ") is not met: " + e.check.Message
}

// newSurvivalCheckError returns nil if the goal is met.
func newSurvivalCheckError(check safety.SurvivalCheck) error {
	if check.Result == safety.GoalMet {
		return nil
	}
	return failure.WithHint(survivalCheckError{check}, "look up the reason "+check.Reason+" with "+
		"`quorate explain reference/states#survival-check`")
}

// collectStatus builds the status from the observations and database queries. mismatchErr reports clusters whose UID differs from the
// recorded one.
func (a statusCmd) collectStatus(ctx context.Context, w *session.Clusters, observed []planner.Observation, mismatchErr error) *view.Status {
	waitForTombstones := w.ProbeTombstonedClusters(ctx)
	usage := make(chan *diskusage.Report, 1)
	go func(observed []planner.Observation) { usage <- w.QueryDiskUsage(ctx, observed) }(observed)
	collected := w.CollectStatusEvidence(ctx, observed)
	in := collected.Input
	status := view.NewStatus(w.Topology, in.Observed, a.now(), planner.EffectiveReplicationRules(in)...)
	if mismatchErr != nil {
		status.WrongClusterError = mismatchErr.Error()
	}
	status.DesiredDigest, status.CanRemoveMembers = planner.RollbackDigest(w.Topology, w.Desired), w.Profile.Members.CanRemove()
	status.Suggestions = a.suggestions
	status.CanRebuild, status.HasHealthCheck = w.Profile.Snapshots != nil || w.Profile.Archive != nil, w.Profile.Hooks.HealthCheck != nil
	status.AddArchive(in.Archive)
	status.AddEvidence(in.Reports, in.Evidence)
	status.AddLeadership(in.Leadership.Status, in.Reports)
	status.ProfileNotApprovedIn = w.ClustersWithoutProfileApproval(in.Observed)
	status.HealthProblems, status.UnreadySidecars = collected.HealthProblems, w.FindUnreadySidecars(ctx, in.Observed)
	status.HealthUnchecked = collected.IsHealthUnchecked() || len(status.ProfileNotApprovedIn) > 0
	status.AddEndpoints(w.CheckEndpoints(ctx, in.Observed, !status.HealthUnchecked))
	status.Corruption = planner.FindCorruption(in)
	status.CompareVolumes(w.Desired)
	status.DiskUsage = (<-usage).WithMeasurements(collected.Diagnosis)
	status.AddDiagnosis(collected.Diagnosis)
	in.Tombstoned = waitForTombstones()
	status.AddTombstones(in)
	status.HasRunExited = func(run string) bool { return a.session.HasLocalRunExited(w.Topology.Metadata.Name, run) }
	return status
}

// addDNSStatus looks up the DNS names of all replicas. If no DNS server is configured, this process serves the names itself in a sandbox,
// and skips the check elsewhere.
func (a statusCmd) addDNSStatus(ctx context.Context, w *session.Clusters, observed []planner.Observation, status *view.Status) error {
	if !canQueryDNS(w, observed) {
		status.DNSCheckNote = "DNS records were not checked: the topology does not configure a DNS server to query"
		return nil
	}
	dnsServer, where, stop, err := w.OpenDNSClient(ctx, observed)
	if err != nil {
		status.DNSCheckNote = err.Error()
		return nil
	}
	status.DNSCheckNote = where
	if w.Topology.MayHaveLoadBalancers() {
		status.CheckDNSViews(func(name string) (map[string][]string, error) { return dnsServer.LookupByViewer(ctx, name) })
	} else {
		status.CheckDNSRecords(func(name string) ([]string, error) { return dnsServer.Lookup(ctx, name) })
	}
	return stop()
}

func canQueryDNS(w *session.Clusters, observed []planner.Observation) bool {
	if _, _, configured := w.DeploymentDNS().ClientForTopology(planner.ReachableClusters(observed)); configured {
		return true
	}
	return !slices.ContainsFunc(observed, func(o planner.Observation) bool { return o.Unreachable != "" || !o.State.Sandbox })
}
