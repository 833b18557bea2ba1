package regions

// Rollout sets the order and the pace of a run.
type Rollout struct {
	// Order is the order of the regions in an update, by name; default: as listed.
	Order []string `yaml:"order,omitempty" json:"order,omitempty"`
	// MaxUnavailable is how many replicas of all clusters together may be down while an update goes on.
	MaxUnavailable int    `yaml:"maxUnavailable,omitempty" json:"maxUnavailable,omitempty"`
	Canary         Canary `yaml:"canary,omitempty" json:"canary,omitzero"`
	// Soak is how long a run watches after each replica, before it goes on to the next one.
	Soak    string `yaml:"soak,omitempty" json:"soak,omitempty"`
	Timeout string `yaml:"timeout,omitempty" json:"timeout,omitempty"` // the longest that each wait may take
	// GateInterval is the time between the two looks at the database's health that follow each replica; default: the profile's.
	GateInterval string `yaml:"gateInterval,omitempty" json:"gateInterval,omitempty"`
	// FinalizeAfter is how long you can still go back to the former version of the database after an upgrade. The first apply
	// after that time ends it. Default: it ends with the run. Only for profiles whose databases allow it.
	FinalizeAfter string `yaml:"finalizeAfter,omitempty" json:"finalizeAfter,omitempty"`
	// Approve lists regions in which a run waits for `quorate approve` before it takes down the first replica, or adds one.
	Approve []string `yaml:"approve,omitempty" json:"approve,omitempty"`
	// Windows are the times at which a run may take replicas down or add some; at other times it waits. Default: at any time.
	Windows []Window `yaml:"windows,omitempty" json:"windows,omitempty"`
	// OnFailure says what happens if a run fails after it has updated replicas: stop, or rollback, which goes back to what the
	// latest successful run left; default: stop.
	OnFailure string `yaml:"onFailure,omitempty" json:"onFailure,omitempty"`
	// RequireBackup is how old the latest backup may be when replicas are to be updated. Default: backups are not checked.
	RequireBackup string `yaml:"requireBackup,omitempty" json:"requireBackup,omitempty"`
	// BackupCommand prints the time at which the latest backup ended (RFC 3339, or seconds since 1970). It runs on the machine
	// that runs quorate, in the topology file's directory. Default: the database is asked, if the profile knows how.
	BackupCommand []string `yaml:"backupCommand,omitempty" json:"backupCommand,omitempty"`
}

// Canary is the first part of an update, which is watched for longer.
type Canary struct {
	Replicas int `yaml:"replicas" json:"replicas,omitempty"` // how many replicas that is; 0, when written, means none
	// how long a run watches after each of them; default: as after every other replica
	Soak string `yaml:"soak,omitempty" json:"soak,omitempty"`
}

// Window is a time of day on some days of the week.
type Window struct {
	// Days are the days on which it begins: mon, tue, wed, thu, fri, sat, sun; default: every day.
	Days []string `yaml:"days,omitempty" json:"days,omitempty"`
	From string   `yaml:"from" json:"from"` // when it begins
	To   string   `yaml:"to" json:"to"`     // when it ends (24:00 is midnight); a time that is not after from is on the next day
	// TimeZone is a name of the IANA database, such as Europe/Berlin; default: UTC.
	TimeZone string `yaml:"timeZone,omitempty" json:"timeZone,omitempty"`
}
