package collector

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// StatusLimits has the timeouts in which a status differs from Collector.Database.
type StatusLimits struct {
	// Reports limits the commands of the replicas' reports. If it is zero, they have their own timeouts.
	Reports time.Duration
	// Placement limits all attempts of the placement query together, unless it is zero.
	Placement time.Duration
	// Patient runs the commands that identify a stalled replica, and so must not give up on one that is slower than its peers.
	Patient dbclient.Client
}

// Status is the database's evidence for `quorate status` and `quorate monitor`.
type Status struct {
	// Input has the member list, the reports, the replication rules and the placement. Its Evidence includes evidence.Health.
	planner.Input
	HealthProblems []string
	// Diagnosis has the reports of hooks.diagnosis.
	Diagnosis diagnosis.Reports
}

// IsHealthUnchecked reports whether the database has a health check that could not be run.
func (s Status) IsHealthUnchecked() bool {
	status := s.Evidence[evidence.Health].Status
	return status == evidence.Failed || status == evidence.Forbidden
}

// ForStatus collects the evidence for a survival check. It does not retry, and does not repeat a query for the replication rules that ran
// while the clusters were observed.
func (c Collector) ForStatus(ctx context.Context, in planner.Input, limits StatusLimits) (out Status) {
	diagnose := sync.OnceValue(func() (reports diagnosis.Reports) {
		if hook := in.EffectiveProfile().Hooks.Diagnosis; hook != nil {
			var err error
			reports, err = limits.Patient.Diagnose(ctx, *hook, StatesToReport(in))
			c.Database.ReportQueryError(ctx, "diagnosis", "", err)
		}
		return reports
	})
	c.Database, limits.Patient = c.Database.ForStatus(diagnose), limits.Patient.ForStatus(diagnose)
	c.runBoth(func() { out = c.collectForSurvivalCheck(ctx, in, limits) }, func() { diagnose() })
	out.Diagnosis = diagnose()
	return c.findDetachedFollowers(ctx, out, limits)
}

// findDetachedFollowers collects the reports that ready pods made unnecessary, if the health check fails. A follower that has stopped
// replicating stays ready, but must not count towards the fault tolerance.
func (c Collector) findDetachedFollowers(ctx context.Context, s Status, limits StatusLimits) Status {
	isWritable, _ := s.Diagnosis.Writable()
	if s.Profile.Hooks.Acknowledgements != nil && len(s.Reports) == 0 && len(s.HealthProblems) > 0 && isWritable != nil && *isWritable {
		s.Input = c.withReports(ctx, s.Input, limits)
	}
	return s
}

func (c Collector) collectForSurvivalCheck(ctx context.Context, in planner.Input, limits StatusLimits) Status {
	var kinds []evidence.Kind
	if planner.NeedsMemberList(in) || planner.CanDetectCorruption(in) {
		kinds = append(kinds, evidence.Members)
	}
	if in.Evidence[evidence.Replication].Status == evidence.NotQueried && slices.ContainsFunc(StatesToReport(in), c.hasReadyPod) {
		kinds = append(kinds, evidence.Replication)
	}
	var out Status
	var reported planner.Input
	var kind evidence.Kind
	c.runBoth(func() { out.Input = c.Collect(ctx, in, nil, kinds...) },
		func() { reported, kind = c.collectStatusReports(ctx, in, limits) })
	in = out.Input
	in.Reports, in.Evidence = reported.Reports, in.Evidence.With(kind, reported.Evidence[kind])

	checker := c
	if in.Profile.Hooks.Diagnosis != nil { // such a profile's health check also takes its time to name a cause
		checker.Database = limits.Patient
	}
	var healthErr error
	var archived outcome
	c.runBoth(func() { out.Input = c.collectStatusPlacement(ctx, c.collectStatusLeadership(ctx, in), limits) }, func() {
		if out.HealthProblems, healthErr = checker.checkHealthGivenReports(ctx, in); !in.ReadOnly {
			archived = c.archiveStatus(ctx, in, statusArchiveWait)
		}
	})
	if archived.store != nil {
		archived.store(&out.Input)
	}
	out.Evidence = out.Evidence.With(evidence.Health, c.classify(healthErr))
	return c.findStalledMembers(ctx, out, limits)
}

// findStalledMembers repeats reports that a failed health check contradicts. An idle member with a stalled volume serves reads until the
// next write, which may be that of the health check. A monitor leaves this to its next refresh.
func (c Collector) findStalledMembers(ctx context.Context, s Status, limits StatusLimits) Status {
	if s.Profile.Hooks.OwnStatus == nil || c.Database.Schedule != nil || len(s.HealthProblems) == 0 || !doAllMembersRespond(s.Reports) {
		return s
	}
	limits.Patient.Timeout = limits.Reports
	reports := limits.Patient.ReplicaReports(ctx, s.EffectiveProfile(), StatesToReport(s.Input))
	if slices.ContainsFunc(reports, func(r regions.ReplicaReport) bool { return !r.HasQuorum() && !r.Unqueried }) {
		s.Reports = reports
		s.Input = c.collectStatusLeadership(ctx, s.Input)
		s.HealthProblems, _ = c.checkHealthGivenReports(ctx, s.Input) // the reports replace the check, so it cannot fail
	}
	return s
}

func (c Collector) runBoth(first, second func()) {
	c.Database.RunConcurrently(2, 0, func(i int) { []func(){first, second}[i]() })
}

func (c Collector) hasReadyPod(state regions.ClusterState) bool {
	_, found := c.Database.ReadyPod(state)
	return found
}

// collectStatusReports collects what the running replicas report about themselves, and returns the kind of evidence that it used. Without a
// cheap local query, there are no reports if enough pods are ready and all clusters report the recorded database ID.
func (c Collector) collectStatusReports(ctx context.Context, in planner.Input, limits StatusLimits) (planner.Input, evidence.Kind) {
	states := StatesToReport(in)
	if in.EffectiveProfile().Hooks.OwnStatus == nil &&
		quorum.Assess(quorum.Input{Topology: in.Topology, States: states, Replication: in.Replication}).Verdict == quorum.Presumed {
		return c.Collect(ctx, in, nil, evidence.Identities), evidence.Identities
	}
	return c.withReports(ctx, in, limits), evidence.Reports
}

func (c Collector) withReports(ctx context.Context, in planner.Input, limits StatusLimits) planner.Input {
	c.Database.Timeout = limits.Reports
	in.Reports = c.Database.ReplicaReports(ctx, in.EffectiveProfile(), StatesToReport(in))
	in.Evidence = in.Evidence.With(evidence.Reports, evidence.Result{Status: evidence.Known}) // each report says whether it succeeded
	return in
}

// collectStatusLeadership does not wait again for a replica whose report has failed. It leaves the roles empty if the query is forbidden.
func (c Collector) collectStatusLeadership(ctx context.Context, in planner.Input) planner.Input {
	how := in.EffectiveProfile().Hooks.LeadershipTransfer
	if how == nil {
		return in
	}
	status := c.Database.Leadership(ctx, how, lists.FlatMap(StatesToReport(in), func(state regions.ClusterState) []dbclient.Pod {
		readers := c.Database.ReadReplicaPods(state, regions.PodState.IsUp)
		if len(in.Reports) == 0 {
			return append(c.Database.ReadyPods(state), readers...)
		}
		responding := lists.Filter(in.Reports, func(r regions.ReplicaReport) bool {
			return r.Replica.Cluster == state.Cluster && r.Responded()
		})
		members := lists.Map(responding, func(r regions.ReplicaReport) dbclient.Pod { return c.Database.PodOf(state, r.Replica) })
		return append(members, readers...)
	}))
	if result := c.classify(leadershipError(status)).Status; result == evidence.Known || result == evidence.Failed {
		in.Leadership.Status = status
	}
	return in
}

// collectStatusPlacement leaves the placement unknown unless the database reports it. After a multi-region expansion, that counts against
// the fault tolerance even if the query is forbidden.
func (c Collector) collectStatusPlacement(ctx context.Context, in planner.Input, limits StatusLimits) planner.Input {
	hook := planner.PlacementQuery(in)
	if hook == nil {
		return in
	}
	c.Database = c.Database.WithReusableOutput(func(stdout string) bool { // misplaced ranges are queried again, so that the alert resolves
		placement, err := dboutput.ReadPlacement(*hook, stdout)
		return err == nil && placement == regions.RangePlacement{}
	})
	if limits.Placement > 0 {
		var cancel context.CancelFunc
		ctx, cancel = c.Database.Clock.WithTimeout(ctx, limits.Placement)
		defer cancel()
	}
	if in = c.Collect(ctx, in, nil, evidence.Placement); in.Placement == nil {
		in.Placement = &regions.RangePlacement{Unknown: true}
	}
	return in
}

// Sizes is the disk and quota usage that one cluster's replica reports.
type Sizes struct {
	Disks  []dboutput.Disk
	Quotas []dboutput.QuotaUsage
}

// ClusterSizes queries one cluster's replica for the usage that the hooks can report. The result may be partial if there is an error.
func (c Collector) ClusterSizes(ctx context.Context, hooks profiles.Hooks, state regions.ClusterState) (Sizes, error) {
	var out Sizes
	var disksErr, quotasErr error
	if spec := hooks.DiskUsage; spec != nil {
		db := c.Database.WithReusableOutput(func(stdout string) bool { _, err := dboutput.ReadDisks(*spec, stdout); return err == nil })
		disksErr = db.StorageUsage(ctx, state, spec.Show, func(stdout string) (err error) {
			out.Disks, err = dboutput.ReadDisks(*spec, stdout)
			return err
		})
	}
	if spec := hooks.Quota; spec != nil {
		quotasErr = c.Database.StorageUsage(ctx, state, spec.Show, func(stdout string) (err error) {
			out.Quotas, err = dboutput.ReadQuotaUsage(*spec, stdout)
			return err
		})
	}
	return out, errors.Join(disksErr, quotasErr)
}

// OwnQuotaUsage queries each replica for its own quota usage, which does not wait for members in unreachable clusters.
func (c Collector) OwnQuotaUsage(ctx context.Context, hooks profiles.Hooks, states []regions.ClusterState) [][]dboutput.QuotaUsage {
	return c.Database.OwnQuotaUsage(ctx, states, hooks)
}

// PartialQuotaUsage is OwnQuotaUsage for the replicas that respond and have a leader.
func (c Collector) PartialQuotaUsage(ctx context.Context, hooks profiles.Hooks, states []regions.ClusterState) [][]dboutput.QuotaUsage {
	return c.Database.PartialQuotaUsage(ctx, states, hooks)
}

// DatabaseBackupTime returns when the database's latest backup finished according to the database, or the zero time if there is none.
func (c Collector) DatabaseBackupTime(ctx context.Context, in planner.Input) (time.Time, error) {
	hook := in.EffectiveProfile().Hooks.Backup
	if hook == nil {
		return time.Time{}, errors.New("the database profile has no command to find the latest backup. Set rollout.backupCommand in the " +
			"topology")
	}
	db := c.Database.WithReusableOutput(func(stdout string) bool { _, err := dboutput.ReadBackupTime(*hook, stdout); return err == nil })
	stdout, err := db.QueryAny(ctx, in, *hook)
	if err != nil {
		return time.Time{}, fmt.Errorf("cannot query the database: %w", err)
	}
	return dboutput.ReadBackupTime(*hook, stdout)
}
