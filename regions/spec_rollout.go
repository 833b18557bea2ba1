package regions

// Rollout controls the order and pace of updates.
type Rollout struct {
	// Order lists the region names in the order in which they are updated. Default: the order of spec.regions, with those of
	// spec.preferredLeaderRegions at the end and the most preferred last.
	Order []string `yaml:"order,omitempty" json:"order,omitempty"`
	// MaxUnavailable is the maximum number of replicas that can be down during an update, across all clusters. Above 1, replicas
	// restart in batches if the profile supports it. A batch shrinks to keep quorum and survive.whileUpdating.
	MaxUnavailable int    `yaml:"maxUnavailable,omitempty" json:"maxUnavailable,omitempty"`
	Canary         Canary `yaml:"canary,omitempty" json:"canary,omitzero"`
	// Soak is how long a run monitors health after updating a replica, before it continues with the next.
	Soak    string `yaml:"soak,omitempty" json:"soak,omitempty"`
	Timeout string `yaml:"timeout,omitempty" json:"timeout,omitempty"` // the timeout for each wait in a run
	// GateInterval is the interval between the two database health checks that follow each replica's update. Default: set by the
	// profile.
	GateInterval string `yaml:"gateInterval,omitempty" json:"gateInterval,omitempty"`
	// FinalizeAfter is how long a database upgrade can still be rolled back. The first apply after this period finalizes the upgrade.
	// Default: the upgrade is finalized at the end of the run. Only for profiles whose database supports it.
	FinalizeAfter string `yaml:"finalizeAfter,omitempty" json:"finalizeAfter,omitempty"`
	// Approve lists the regions in which a run waits for `quorate approve` before it takes down or adds the first replica.
	Approve []string `yaml:"approve,omitempty" json:"approve,omitempty"`
	// Windows are the maintenance windows in which a run can take down or add replicas. Outside them, the run waits. Default: no
	// restriction.
	Windows []Window `yaml:"windows,omitempty" json:"windows,omitempty"`
	// OnFailure is what happens when a run fails after updating replicas: it stops (stop), or rolls back to the last successful run
	// (rollback). Default: stop.
	OnFailure string `yaml:"onFailure,omitempty" json:"onFailure,omitempty"`
	// RequireBackup is the maximum age of the latest backup before replicas are updated. Default: backups are not checked.
	RequireBackup string `yaml:"requireBackup,omitempty" json:"requireBackup,omitempty"`
	// BackupCommand is a command that prints when the latest backup finished (RFC 3339 or Unix time in seconds). It runs on the same
	// machine as quorate, in the topology file's directory. Default: the latest `quorate backup create` to a file counts; if the profile
	// has no snapshots, quorate queries the database.
	BackupCommand []string `yaml:"backupCommand,omitempty" json:"backupCommand,omitempty"`
}

// Canary configures the replicas that are updated first, which can have a longer soak time.
type Canary struct {
	Replicas int `yaml:"replicas" json:"replicas,omitempty"` // the number of canary replicas; 0 disables the canary
	// the soak time after each canary replica. Default: rollout.soak.
	Soak string `yaml:"soak,omitempty" json:"soak,omitempty"`
}

// Window is a weekly maintenance window.
type Window struct {
	// Days are the days on which the window opens: mon, tue, wed, thu, fri, sat, sun. Default: every day.
	Days []string `yaml:"days,omitempty" json:"days,omitempty"`
	From string   `yaml:"from" json:"from"` // the start time, as HH:MM
	To   string   `yaml:"to" json:"to"`     // the end time (24:00 is midnight); if not after the start, it is on the next day
	// TimeZone is an IANA time zone name, such as Europe/Berlin. Default: UTC.
	TimeZone string `yaml:"timeZone,omitempty" json:"timeZone,omitempty"`
}
