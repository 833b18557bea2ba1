package regions

// Schedules are the CronJobs that look after the deployment. They run spec.helperImage.
type Schedules struct {
	// TimeZone is the IANA time zone of every cron expression. Default: UTC.
	TimeZone string `yaml:"timeZone,omitempty" json:"timeZone,omitempty"`
	// Renewal renews the certificates, and the tokens of the schedules and the monitor. It must run at least every six hours. Default:
	// only the tokens are renewed, every hour.
	Renewal *Schedule `yaml:"renewal,omitempty" json:"renewal,omitempty"`
	// Backup takes a backup in spec.archive, or saves a snapshot and passes it to an uploader. Default: none.
	Backup *BackupSchedule `yaml:"backup,omitempty" json:"backup,omitempty"`
	// Leader returns the leader to spec.preferredLeaderRegions after a drain or a failover. Default: every five minutes, if that field is
	// set.
	Leader *LeaderSchedule `yaml:"leader,omitempty" json:"leader,omitempty"`
	// Drills are restore drills and failure drills. A failure drill injects a real failure, without a prompt.
	Drills []DrillSchedule `yaml:"drills,omitempty" json:"drills,omitempty"`
}

// Schedule is a task without further settings.
type Schedule struct {
	Cron string `yaml:"cron" json:"cron"` // when it runs, in the syntax of a CronJob
}

// BackupSchedule takes one backup in each period.
type BackupSchedule struct {
	Cron string `yaml:"cron" json:"cron"` // when it runs, in the syntax of a CronJob
	// Deadline is the time after which an unfinished Job fails. Default: 6h.
	Deadline string `yaml:"deadline,omitempty" json:"deadline,omitempty"`
	// Uploader stores the snapshot, which is at the path in QUORATE_BACKUP_FILE, under the unique name in QUORATE_BACKUP_NAME. The backup
	// is recorded only if it succeeds. Required without spec.archive.
	Uploader *Uploader `yaml:"uploader,omitempty" json:"uploader,omitempty"`
}

// LeaderSchedule checks where the leader is.
type LeaderSchedule struct {
	Cron string `yaml:"cron,omitempty" json:"cron,omitempty"` // when it runs, in the syntax of a CronJob; default: every five minutes
	// HealthyFor is how long a replica must have been ready before it becomes the leader. Default: 10m.
	HealthyFor string `yaml:"healthyFor,omitempty" json:"healthyFor,omitempty"`
}

// Uploader is a container that stores a file. It gets no cluster credentials.
type Uploader struct {
	Image string `yaml:"image" json:"image"` // the container image, with a tag or digest
	// Command is the program and its arguments. $(NAME) is replaced by an environment variable: QUORATE_BACKUP_FILE and
	// QUORATE_BACKUP_NAME for a backup, and QUORATE_REPORT_DIR and QUORATE_REPORT_NAME for a drill. Do not put secrets here.
	Command []string `yaml:"command" json:"command"`
	// Secret has further environment variables, one for each key. Create it in the namespace quorate-NAME-jobs of every
	// cluster.
	Secret string `yaml:"secret,omitempty" json:"secret,omitempty"`
}

// DrillSchedule runs one drill in each period. Its other fields are the flags of `quorate drill run`.
type DrillSchedule struct {
	// Drill is the type: restore, region-loss, zone-loss, replica-loss, partition, dns-loss, api-loss, failover-failback or full-restart.
	Drill string `yaml:"drill" json:"drill"`
	// Name distinguishes drills of the same type: a DNS label of at most 30 characters. Default: the type.
	Name string `yaml:"name,omitempty" json:"name,omitempty"`
	Cron string `yaml:"cron" json:"cron"` // when it runs, in the syntax of a CronJob
	// Deadline is the time after which an unfinished Job fails. Default: 6h, plus the drill's duration and observation.
	Deadline string `yaml:"deadline,omitempty" json:"deadline,omitempty"`
	// Uploader stores the report, also of a drill that failed. The directory is in QUORATE_REPORT_DIR, and a unique name in
	// QUORATE_REPORT_NAME. Default: none.
	Uploader *Uploader `yaml:"uploader,omitempty" json:"uploader,omitempty"`
	// Lose is the target of a failure drill: a region, an availability zone, or a replica such as use1/bank-0.
	Lose string `yaml:"lose,omitempty" json:"lose,omitempty"`
	// Duration is how long the injected failure lasts. Default: 5m.
	Duration string `yaml:"duration,omitempty" json:"duration,omitempty"`
	// Observe is how long to probe before the failure and after recovery. Default: 1m.
	Observe string `yaml:"observe,omitempty" json:"observe,omitempty"`
	// MaxRecoveryTime is the recovery time objective. Default: 1m, and none for a restore drill.
	MaxRecoveryTime string `yaml:"max-recovery-time,omitempty" json:"max-recovery-time,omitempty"`
	// Probe lists further addresses to probe. Do not put secrets here.
	Probe []string `yaml:"probe,omitempty" json:"probe,omitempty"`
	// MaxReplicas refuses a drill that affects more replicas. Default: no limit.
	MaxReplicas int `yaml:"max-replicas,omitempty" json:"max-replicas,omitempty"`
	// Write measures commits and counts lost writes. Default: true.
	Write *bool `yaml:"write,omitempty" json:"write,omitempty"`
	// BypassEndpoints probes the database directly, instead of through spec.endpoints.
	BypassEndpoints bool `yaml:"bypass-endpoints,omitempty" json:"bypass-endpoints,omitempty"`
	// MaxLostWrites is the number of acknowledged writes that may be lost without failing the drill. Default: 0.
	MaxLostWrites int `yaml:"max-lost-writes,omitempty" json:"max-lost-writes,omitempty"`
	// ExpectUnavailable runs the drill even if the database is expected to become unavailable.
	ExpectUnavailable bool `yaml:"expect-unavailable,omitempty" json:"expect-unavailable,omitempty"`
	// ExpectNodes stops a replica even if no node could run it now, because an autoscaler adds one.
	ExpectNodes bool `yaml:"expect-nodes,omitempty" json:"expect-nodes,omitempty"`
	// MaxDataLoss is a restore drill's recovery point objective: how far the copy may be behind the live database.
	MaxDataLoss string `yaml:"max-data-loss,omitempty" json:"max-data-loss,omitempty"`
	// RestoreIn is the cluster of a restore drill, while it is reachable. Default: any cluster with members.
	RestoreIn string `yaml:"restore-in,omitempty" json:"restore-in,omitempty"`
	// RestoreTime is the time that a restore drill restores, or random. Default: the latest state.
	RestoreTime string `yaml:"restore-time,omitempty" json:"restore-time,omitempty"`
	// Query is the SQL that a restore drill runs on the copy. Do not put secrets here.
	Query string `yaml:"query,omitempty" json:"query,omitempty"`
	// QueryDatabase is the database of the query. Default: set by the profile.
	QueryDatabase string `yaml:"query-database,omitempty" json:"query-database,omitempty"`
	// InDeploymentNamespace runs a restore drill's pod in the deployment's namespace and under its ServiceAccount, for workload identity.
	InDeploymentNamespace bool `yaml:"in-deployment-namespace,omitempty" json:"in-deployment-namespace,omitempty"`
}

// Monitor runs `quorate monitor` in every cluster, from spec.helperImage.
type Monitor struct {
	// PodMonitor lets the Prometheus Operator find the monitor. Default: the pods only have the annotation prometheus.io/scrape.
	PodMonitor *PodMonitor `yaml:"podMonitor,omitempty" json:"podMonitor,omitempty"`
}

// PodMonitor is how the Prometheus Operator finds the monitor.
type PodMonitor struct {
	Labels map[string]string `yaml:"labels,omitempty" json:"labels,omitempty"` // must match your Prometheus's podMonitorSelector
}

// HasSchedules reports whether the topology declares schedules or the monitor.
func (t *Topology) HasSchedules() bool { return t.Spec.Schedules != nil || t.Spec.Monitor != nil }
