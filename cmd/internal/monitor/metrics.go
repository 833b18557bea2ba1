package monitor

import (
	"slices"
	"strconv"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/planner/database/leadership"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// metricSet collects the samples of one deployment, grouped by metric.
type metricSet struct {
	deployment string
	families   []*dto.MetricFamily
}

// add adds a sample. labels alternates names and values. A metric is a counter if its name ends in _total, and otherwise a gauge.
func (m *metricSet) add(name, help string, value float64, labels ...string) {
	sample, kind := &dto.Metric{Gauge: &dto.Gauge{Value: &value}}, dto.MetricType_GAUGE
	if strings.HasSuffix(name, "_total") {
		sample, kind = &dto.Metric{Counter: &dto.Counter{Value: &value}}, dto.MetricType_COUNTER
	}
	for pair := range slices.Chunk(append([]string{"deployment", m.deployment}, labels...), 2) {
		sample.Label = append(sample.Label, &dto.LabelPair{Name: &pair[0], Value: &pair[1]})
	}
	// Scrapers often set these labels themselves, and Prometheus then renames ours to exported_*. The alert rules use the copies.
	for _, label := range slices.Clone(sample.Label) {
		if slices.Contains([]string{"deployment", "cluster", "region", "replica"}, label.GetName()) {
			sample.Label = append(sample.Label, &dto.LabelPair{Name: new("quorate_" + label.GetName()), Value: label.Value})
		}
	}
	at := slices.IndexFunc(m.families, func(f *dto.MetricFamily) bool { return f.GetName() == name })
	if at < 0 {
		at, m.families = len(m.families), append(m.families, &dto.MetricFamily{Name: &name, Help: &help, Type: &kind})
	}
	m.families[at].Metric = append(m.families[at].Metric, sample)
}

// addEnum adds one sample per possible value, so that an alert resolves as soon as the value changes.
func addEnum[T ~string](m *metricSet, name, help, label string, current T, all ...T) {
	for _, value := range all {
		m.add(name, help, oneIf(value == current), label, string(value))
	}
}

func oneIf(holds bool) float64 {
	if holds {
		return 1
	}
	return 0
}

// unixSeconds returns 0 for the zero time.
func unixSeconds(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.UnixMilli()) / 1000
}

// exporterMetrics describes the refreshes themselves.
func exporterMetrics(r refreshResult, current bool) []*dto.MetricFamily {
	m := &metricSet{deployment: r.deployment}
	m.add("quorate_monitor_data_current", "1 if the last refresh succeeded and the next is not overdue. If 0, the deployment's metrics "+
		"are withheld.", oneIf(current))
	const refreshes, refreshesHelp = "quorate_monitor_refreshes_total", "Number of finished refreshes."
	m.add(refreshes, refreshesHelp, float64(r.successes), "result", "success")
	m.add(refreshes, refreshesHelp, float64(r.failures), "result", "failure")
	m.add("quorate_monitor_last_success_timestamp_seconds", "Unix time at which the last successful refresh started, or 0.",
		unixSeconds(r.lastSuccess))
	m.add("quorate_monitor_refresh_duration_seconds", "Duration of the last refresh.", r.duration.Seconds())
	return m.families
}

// deploymentMetrics omits every value that the snapshot does not establish.
func deploymentMetrics(s Snapshot, check safety.SurvivalCheck) []*dto.MetricFamily {
	m := &metricSet{deployment: s.Status.Deployment}
	m.addSurvivalCheck(s.Status, check)
	for _, c := range s.Status.Clusters {
		m.add("quorate_cluster_reachable", "1 if the deployment's state could be read from the cluster's API server.", oneIf(c.Reachable),
			"cluster", c.Name, "region", c.Region)
	}
	if len(s.States) == 0 || s.Status.WrongClusterError != "" {
		return m.families // nothing was observed, or it may belong to another deployment
	}
	m.addFaultTolerance(s.Status, check)
	for _, c := range s.Status.Clusters {
		m.addReplicaCounts(s.Topology, c)
	}
	unqueried := 0
	for _, t := range s.Status.Tombstones {
		unqueried += t.UnqueriedReplicas
	}
	m.add("quorate_tombstone_replicas_unqueried", "Number of running replicas in tombstoned (removed) clusters that may have a quorum "+
		"of their own.", float64(unqueried))
	m.addRunActivity(s.Status)
	if !regions.DatabaseHasData(s.Topology, s.States) {
		return m.families
	}
	if report := s.Status.DiskUsage; report != nil {
		m.addDiskUsage(report)
	}
	for _, state := range s.States {
		m.addExpiryTimes(s.Topology, state)
	}
	m.addLeadership(s.Topology, s.Status.Leadership)
	m.addDiagnosis(s.Status)
	m.addEndpoints(s.Status)
	m.addDrains(s.Status)
	m.addSchedules(s)
	m.addLastBackup(s)
	m.addArchive(s.Status)
	m.addLastDrill(s)
	m.addRestoreDrills(s)
	for _, kind := range s.Expected {
		m.addAvailability(s, kind, check)
	}
	return m.families
}

func (m *metricSet) addSurvivalCheck(s *view.Status, check safety.SurvivalCheck) {
	addEnum(m, "quorate_survival_check", "1 for the current result of `quorate status --check`.", "result", check.Result,
		safety.GoalMet, safety.GoalNotMet, safety.GoalUnknown)
	m.add("quorate_survival_check_info", "The goal that applies now, and the reason if it is not met or unknown.", 1,
		"goal", string(check.Goal), "reason", check.Reason, "conditional", strconv.FormatBool(check.Conditional),
		"database_checked", strconv.FormatBool(check.DatabaseChecked))
	code, severity := s.Classify()
	severityNames := map[condition.Severity]string{
		condition.SeverityOK: "ok", condition.SeverityWarning: "warning", condition.SeverityCritical: "critical",
	}
	m.add("quorate_state_info", "The most important state of the deployment, as in `quorate status`.", 1,
		"state", string(code), "level", severityNames[severity])
}

func (m *metricSet) addFaultTolerance(s *view.Status, check safety.SurvivalCheck) {
	if s.Quorum != nil {
		addEnum(m, "quorate_quorum_state", "1 for the current state of the database's quorum.", "state", s.Quorum.State,
			quorum.Held, quorum.Presumed, quorum.Lost, quorum.Unknown, quorum.SplitBrain)
	}
	if !check.ToleranceKnown {
		return
	}
	for _, failure := range regions.FailureKinds() {
		m.add("quorate_failure_tolerated", "1 if the database tolerates the loss of any one such failure domain now. Replicas in "+
			"unreachable clusters count as down.", oneIf(s.FaultTolerance.Survives[failure]), "failure", string(failure))
	}
	m.add("quorate_quorum_margin", "Number of further voters that can fail without losing quorum. Replicas in unreachable clusters "+
		"count as down.", float64(s.FaultTolerance.QuorumMargin))
}

func (m *metricSet) addReplicaCounts(t *regions.Topology, c view.ClusterStatus) {
	labels := []string{"cluster", c.Name, "region", c.Region}
	cluster, _ := t.ClusterByName(c.Name)
	desired, ready := 0, 0
	for _, pool := range t.Pools(cluster) {
		desired += pool.Replicas
	}
	for _, pool := range c.Pools {
		ready += len(lists.Filter(pool.Members, func(r view.ReplicaStatus) bool { return r.Ready }))
	}
	for _, r := range lists.FlatMap(c.Pools, func(p view.PoolStatus) []view.ReplicaStatus { return p.Members }) {
		if r.LostNode.MayRunPods() {
			m.add("quorate_replica_node_lost_timestamp_seconds", "Unix time since which the replica's node is unreachable or not ready. "+
				"Absent while the node is ready.", unixSeconds(r.LostNode.Since),
				slices.Concat(labels, []string{"replica", r.ID.Pod(), "node_name", r.LostNode.Name})...)
		}
	}
	m.add("quorate_cluster_evacuated", "1 if the cluster's region is evacuated.",
		oneIf(c.Evacuation != nil && c.Evacuation.Unconfirmed == ""),
		labels...)
	m.add("quorate_cluster_replicas_desired", "Number of replicas that the topology specifies for the cluster.", float64(desired),
		labels...)
	if c.Reachable {
		m.add("quorate_cluster_replicas_ready", "Number of ready replicas in the cluster. Absent while the cluster is unreachable.",
			float64(ready), labels...)
	}
}

func (m *metricSet) addLeadership(t *regions.Topology, l *view.LeadershipStatus) {
	if l == nil {
		return
	}
	labels := func(id regions.ReplicaID, more ...string) []string {
		return append([]string{"cluster", id.Cluster, "region", t.RegionOf(id.Cluster), "replica", id.Pod()}, more...)
	}
	if l.Region != "" {
		m.add("quorate_leader_info", "The replica that is the leader. Absent while the leader is unknown.", 1, labels(l.Leader)...)
	}
	if l.InPreferredRegion != nil {
		m.add("quorate_leader_in_preferred_region", "1 if the leader is in the first of spec.preferredLeaderRegions.",
			oneIf(*l.InPreferredRegion))
	}
	for _, r := range l.Replicas {
		for _, role := range leadership.Roles() {
			m.add("quorate_replica_role", "1 for the replica's current role.", oneIf(r.Role == role), labels(r.ID, "role", string(role))...)
		}
		if r.Lag != nil {
			m.add("quorate_replication_lag", "The leader's position in the replicated log, minus the replica's.", float64(*r.Lag),
				labels(r.ID, "unit", l.LagUnit)...)
		}
	}
}

func (m *metricSet) addDiagnosis(s *view.Status) {
	if s.Writable != nil {
		m.add("quorate_database_writable", "1 if the database has a leader that accepts writes. Absent while no replica knows.",
			oneIf(*s.Writable))
	}
	if c := s.NotWritableCause; c != nil {
		m.add("quorate_not_writable_info", "Why the database accepts no writes, and the replica that reports it.", 1,
			"cluster", c.Replica.Cluster, "replica", c.Replica.Pod(), "code", c.Code)
	}
	for _, w := range s.Warnings {
		m.add("quorate_replica_warning", "1 for each warning that a replica reports.", 1, "cluster", w.Replica.Cluster,
			"replica", w.Replica.Pod(), "code", w.Code)
	}
	for _, f := range s.Followers {
		labels := []string{"cluster", f.Replica.Cluster, "replica", f.Replica.Pod()}
		m.add("quorate_replica_synchronous", "1 if commits wait for the replica.", oneIf(f.Acknowledges), labels...)
		if f.DelaySeconds != nil {
			m.add("quorate_replication_delay_seconds", "How long the replica took to confirm the latest write.", *f.DelaySeconds, labels...)
		}
	}
}

func (m *metricSet) addEndpoints(s *view.Status) {
	for _, c := range lists.Filter(s.Clusters, func(c view.ClusterStatus) bool { return c.Endpoint != nil }) {
		for _, state := range endpoints.States() {
			m.add("quorate_endpoint_state", "1 for the current state of the cluster's endpoint.", oneIf(c.Endpoint.State == state),
				"cluster", c.Name, "state", string(state))
		}
	}
}

func (m *metricSet) addRunActivity(s *view.Status) {
	run := s.RunActivity()
	m.add("quorate_runs_paused", "1 if all runs are paused by `quorate pause`.", oneIf(s.Pause != nil))
	m.add("quorate_run_active", "1 if a run holds the deployment lock.", oneIf(run.Active))
	m.add("quorate_run_unfinished", "1 if a run ended early and left a change half done.", oneIf(run.Unfinished))
	addEnum(m, "quorate_run_waiting", "1 if the active run may not take down the next replica for this reason.", "reason", run.WaitingFor,
		safety.WaitResume, safety.WaitApproval, safety.WaitWindow)
	if !run.Started.IsZero() {
		m.add("quorate_run_start_timestamp_seconds", "Unix time at which the active run started.", unixSeconds(run.Started))
		m.add("quorate_run_last_progress_timestamp_seconds", "Unix time at which the active run last recorded progress.",
			unixSeconds(run.LastProgress))
	}
}

func (m *metricSet) addDiskUsage(report *diskusage.Report) {
	seen := map[diskusage.ReplicaUsage]bool{}
	for _, disk := range report.Disks { // fullest first
		key := diskusage.ReplicaUsage{ID: disk.ID, PVC: disk.PVC}
		if seen[key] {
			continue // the database reports several stores for one replica, and Prometheus rejects duplicate series
		}
		seen[key] = true
		labels := []string{"cluster", disk.ID.Cluster, "replica", disk.ID.Pod(), "pvc", disk.PVC}
		m.add("quorate_disk_used_bytes", "Capacity minus available space of a replica's volume.", float64(disk.Used), labels...)
		m.add("quorate_disk_capacity_bytes", "Capacity of a replica's volume.", float64(disk.Capacity), labels...)
	}
	for _, quota := range report.Quotas {
		labels := []string{"cluster", quota.ID.Cluster, "replica", quota.ID.Pod()}
		m.add("quorate_quota_used_bytes", "Size of a replica's data that counts against the database's storage quota.", float64(quota.Used),
			labels...)
		m.add("quorate_quota_limit_bytes", "The database's storage quota for a replica.", float64(quota.Capacity), labels...)
	}
}

// addExpiryTimes uses only the public ConfigMaps, which contain no keys or tokens.
func (m *metricSet) addExpiryTimes(t *regions.Topology, state regions.ClusterState) {
	if first := certificateExpiry(state); !first.At.IsZero() {
		limit := "certificate"
		if first.CA != "" {
			limit = "ca"
		}
		m.add("quorate_certificate_expiry_timestamp_seconds", "Unix time at which the first of the cluster's certificates, or its CA, "+
			"expires.", unixSeconds(first.At), "cluster", state.Cluster, "limited_by", limit)
	}
	for _, c := range issuedDNSCredentials(t, state) {
		m.add("quorate_dns_credential_expiry_timestamp_seconds", "Unix time at which the token expires with which the cluster's DNS "+
			"server watches the target cluster.", unixSeconds(c.Expires), "cluster", state.Cluster, "target_cluster", c.Cluster)
	}
}

func certificateExpiry(state regions.ClusterState) certificates.Expiry {
	return certificates.EarliestExpiry([]regions.ClusterState{state})
}

// issuedDNSCredentials omits targets that are not in the topology, so that a cluster cannot choose label values.
func issuedDNSCredentials(t *regions.Topology, state regions.ClusterState) []regions.Credential {
	if state.DNSServer == nil {
		return nil
	}
	return lists.Filter(state.DNSServer.Credentials, func(c regions.Credential) bool {
		_, listed := t.ClusterByName(c.Cluster)
		return listed && !c.Extra && !c.Expires.IsZero()
	})
}

// areAllReachable is required to report that something was never recorded.
func (s Snapshot) areAllReachable() bool { return len(s.States) == len(s.Status.Clusters) }

func (m *metricSet) addLastBackup(s Snapshot) {
	const name, help = "quorate_last_backup_timestamp_seconds", "Unix time of the latest backup, or 0 if there is none."
	recorded := s.Status.LastBackup
	switch {
	case s.DatabaseBackup != nil:
		m.add(name, help, unixSeconds(*s.DatabaseBackup))
	case recorded != nil:
		m.add(name, help, unixSeconds(recorded.Time))
		m.add("quorate_last_qualifying_backup_timestamp_seconds", "Unix time of the latest backup that counts for rollout.requireBackup, "+
			"or 0.", unixSeconds(recorded.QualifyingTime))
	case s.Topology.ProfileFacts().Archive != nil: // only the database knows
	case s.Status.CanRebuild && len(s.Topology.Spec.Rollout.BackupCommand) == 0 && s.areAllReachable():
		m.add(name, help, 0) // `quorate backup create` supports this database, and the topology names no other backup tool
	}
}

func (m *metricSet) addArchive(s *view.Status) {
	if s.SingleCopy != "" {
		m.add("quorate_single_copy", "1 while a recovered database has had no standby. Commits are blocked or accepted.", 1,
			"commits", string(s.SingleCopy))
	}
	a := s.Archive
	if a == nil || !a.Known {
		return
	}
	m.add("quorate_archive_failing", "1 if the primary cannot archive its log, or another replica could not.",
		oneIf(a.Failing || len(a.Problems) > 0))
	m.add("quorate_archive_waiting_bytes", "Size of the log that the primary has not archived yet.", float64(a.WaitingBytes))
	m.add("quorate_archive_free_bytes", "Free space on the primary's volume, which that log fills.", float64(a.FreeBytes))
	if n := len(a.Ranges); n > 0 {
		m.add("quorate_archive_gap", "1 if the archive has a gap after the latest backup.", oneIf(a.Gap))
		m.add("quorate_archive_recoverable_from_timestamp_seconds", "Unix time at which the latest recoverable range begins.",
			unixSeconds(a.Ranges[n-1].From))
		m.add("quorate_archive_recoverable_to_timestamp_seconds", "Unix time at which that range's last log file was archived.",
			unixSeconds(a.Ranges[n-1].To))
	}
}

// maxClockSkew is how far in the future a drill may be dated. A later one would suppress the alert for overdue drills.
const maxClockSkew = 5 * time.Minute

func (m *metricSet) addLastDrill(s Snapshot) {
	const name, help = "quorate_last_drill_timestamp_seconds", "Unix time of the latest drill that was not aborted, or 0 if there is none."
	drills := lists.Filter(regions.RecordedDrills(s.States), func(d regions.DrillRecord) bool {
		return drill.Verdict(d.Verdict) != drill.Aborted && d.Began.Sub(s.Status.Time) <= maxClockSkew
	})
	if len(drills) > 0 {
		m.add(name, help, unixSeconds(drills[0].Began))
		m.add("quorate_last_drill_passed", "1 if that drill passed, 0 if it failed or was inconclusive.",
			oneIf(drill.Verdict(drills[0].Verdict) == drill.Passed))
	} else if s.areAllReachable() {
		m.add(name, help, 0)
	}
}

// addAvailability marks whether expected data could be read. It skips unreachable clusters, which are already marked.
func (m *metricSet) addAvailability(s Snapshot, kind DataKind, check safety.SurvivalCheck) {
	add := func(available bool, labels ...string) {
		m.add("quorate_data_available", "1 if this kind of data could be read completely.", oneIf(available),
			append([]string{"kind", string(kind)}, labels...)...)
	}
	perCluster := func(isAvailable func(regions.ClusterState) bool) {
		for _, state := range s.States {
			if !regions.IsClusterBeingRemoved(s.Topology, state.Cluster) {
				add(isAvailable(state), "cluster", state.Cluster)
			}
		}
	}
	switch kind {
	case DataHealth:
		add(check.DatabaseChecked)
	case DataBackup:
		add(s.DatabaseBackup != nil)
	case DataArchive:
		add(s.Status.Archive != nil && s.Status.Archive.Known)
	case DataDisk, DataQuota:
		perCluster(func(state regions.ClusterState) bool { return !isUsageMissing(s.Status.DiskUsage, kind, state.Cluster) })
	case DataCertificates:
		perCluster(func(state regions.ClusterState) bool { return !certificateExpiry(state).At.IsZero() })
	case DataDNSCredentials:
		others := len(regions.ClusterNames(regions.WithoutRemovedClusters(s.Topology))) - 1
		perCluster(func(state regions.ClusterState) bool { return len(issuedDNSCredentials(s.Topology, state)) >= others })
	}
}

func isUsageMissing(report *diskusage.Report, kind DataKind, cluster string) bool {
	return report != nil && slices.ContainsFunc(report.Unknown, func(u diskusage.MissingUsage) bool {
		return u.Kind == string(kind) && slices.ContainsFunc(u.Replicas, func(id regions.ReplicaID) bool { return id.Cluster == cluster })
	})
}
