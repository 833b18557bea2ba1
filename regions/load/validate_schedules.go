package load

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/internal/redact"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

// CodeInvalidSchedule is also the code for a drill's flags, which the commands check.
const CodeInvalidSchedule = "invalid-schedule"

const codeDoubtfulSchedule = "doubtful-schedule"

const (
	// maxRenewalInterval lets a token that a provider caps at 24 hours outlive one missed renewal.
	maxRenewalInterval = 6 * time.Hour
	// maxDrillNameLength keeps the CronJob's name within 52 characters.
	maxDrillNameLength = 30
)

// passwordPattern matches password=VALUE, a bearer token and a URL's credentials, unless the value is a variable.
var passwordPattern = regexp.MustCompile(`(?i)(password=|bearer )["']?[^$"'\s]|(https?://|://[^\s/@:]*:)[^$\s/@][^\s/@]*@`)

// connectionPasswordPattern matches a password in a connection string, but not a column in a condition.
var connectionPasswordPattern = regexp.MustCompile(`(?i)'(\w+=[^\s']+ +)*password=[^\s']|://[^\s/@:]*:[^\s/@]+@`)

type scheduleValidator struct{ validator }

func (c scheduleValidator) validate() {
	c.rejectEmptyFields()
	if !c.t.HasSchedules() {
		return
	}
	if c.t.HelperImage() == "" {
		c.errorf("spec.helperImage", codeMissingImage, "set it to an image of this quorate version",
			"the schedules and the monitor need spec.helperImage")
	}
	if limit := validation.DNS1123LabelMaxLength - len(schedules.Namespace("")); len(c.t.Metadata.Name) > limit {
		c.errorf("metadata.name", codeNameTooLong, fmt.Sprintf("use at most %d characters", limit),
			"the name is too long for the schedules' namespace, quorate-NAME-jobs")
	}
	contexts := map[string]bool{}
	for _, cluster := range c.t.OrderedClusters() {
		if contexts[cluster.Context] {
			c.errorf("spec.regions", CodeInvalidSchedule, "give each cluster its own Kubernetes cluster, or remove schedules and monitor",
				"two clusters use context %q, so their schedules would overwrite each other", truncateForMessage(cluster.Context))
		}
		contexts[cluster.Context] = true
		if schedules.IsNamespace(c.t.Metadata.Name, regions.ObjectRef{APIVersion: "v1", Kind: "Namespace", Name: cluster.Namespace}) {
			c.errorf("spec.namespace", CodeInvalidSchedule, "choose another namespace", "the schedules need namespace %s for themselves",
				cluster.Namespace)
		}
	}
	if s := c.t.Spec.Schedules; s != nil {
		c.validateTimeZone(s.TimeZone)
		c.validateRenewal(s.Renewal)
		c.validateBackup(s.Backup)
		c.validateLeader(s.Leader)
		c.validateDrills(s.Drills)
	}
}

// rejectEmptyFields finds the fields that a user has listed to enable them, but that are off without a value.
func (c scheduleValidator) rejectEmptyFields() {
	s := cmp.Or(c.t.Spec.Schedules, &regions.Schedules{})
	for _, field := range []struct {
		path, example string
		isEmpty       bool
	}{
		{"spec.monitor", "{}", c.t.Spec.Monitor == nil},
		{"spec.monitor.podMonitor", "{}", cmp.Or(c.t.Spec.Monitor, &regions.Monitor{}).PodMonitor == nil},
		{"spec.schedules.renewal", `{cron: "@hourly"}`, s.Renewal == nil},
		{"spec.schedules.backup", `{cron: "@daily"}`, s.Backup == nil},
	} {
		if _, isListed := c.positions[field.path]; isListed && field.isEmpty {
			c.errorf(field.path, CodeInvalidSchedule, "set it to "+field.example+", or remove the field", "%s has no value", field.path)
		}
	}
}

func (c scheduleValidator) validateTimeZone(zone string) {
	if _, err := time.LoadLocation(zone); err != nil || regions.IsLocalTimeZone(zone) {
		c.errorf("spec.schedules.timeZone", CodeInvalidSchedule, "use an IANA name such as Europe/Berlin, or remove timeZone to use UTC",
			"a CronJob cannot have the time zone %q", truncateForMessage(zone))
	}
}

// validateCron reports whether the expression is valid.
func (c scheduleValidator) validateCron(path, when string) bool {
	err := regions.ValidateCronSchedule(when)
	if err != nil {
		c.errorf(path+".cron", CodeInvalidSchedule, "quote the expression, as in cron: \"0 3 * * *\"", "%v", err)
	}
	return err == nil
}

func (c scheduleValidator) validateRenewal(r *regions.Schedule) {
	const path = "spec.schedules.renewal"
	if r == nil {
		return
	}
	isValid := c.validateCron(path, r.Cron)
	if _, longest := regions.CronIntervals(r.Cron); isValid && longest > maxRenewalInterval {
		c.errorf(path+".cron", CodeInvalidSchedule,
			fmt.Sprintf("use %q; frequent Jobs are harmless, because they renew only what is due", schedules.DefaultRenewalCron),
			"the renewal must run at least every six hours, because some providers limit tokens to 24 hours")
	}
}

func (c scheduleValidator) validateBackup(b *regions.BackupSchedule) {
	const path = "spec.schedules.backup"
	facts, hasArchive := c.t.ProfileFacts(), c.t.Spec.Archive != nil
	if b == nil {
		if hasArchive {
			c.warnf("spec.schedules", codeDoubtfulSchedule, "add `backup: {cron: \"0 3 * * *\"}`, unless another scheduler takes them",
				"no schedule takes backups, so the archive grows without limit and each restore takes longer")
		}
		return
	}
	c.validateCron(path, b.Cron)
	c.validateOptionalDuration(path+".deadline", b.Deadline, time.Minute)
	c.validateUploader(path+".uploader", b.Uploader)
	switch {
	case facts.Archive != nil && !hasArchive:
		c.errorf(path, CodeInvalidSchedule, "add spec.archive", "this database backs up to a repository, but the topology has none")
	case hasArchive && b.Uploader != nil:
		c.errorf(path+".uploader", CodeInvalidSchedule, "remove the uploader", "the primary writes its backups to spec.archive itself")
	case hasArchive:
	case facts.Snapshots == nil:
		c.errorf(path, codeNotForProfile, "remove the field, and use the database's own backup schedules",
			"profile \"%s\" cannot take backups", c.t.Spec.Profile)
	case b.Uploader == nil:
		c.errorf(path, CodeInvalidSchedule, "add an uploader; `quorate explain guides/schedules` has an example",
			"a snapshot needs an uploader, because the Job's pod does not keep it")
	}
}

func (c scheduleValidator) validateLeader(l *regions.LeaderSchedule) {
	const path = "spec.schedules.leader"
	if l == nil {
		return
	}
	if l.Cron != "" {
		c.validateCron(path, l.Cron)
	}
	c.validateOptionalDuration(path+".healthyFor", l.HealthyFor, time.Second)
	if len(c.t.Spec.PreferredLeaderRegions) == 0 {
		c.errorf(path, CodeInvalidSchedule, "set spec.preferredLeaderRegions, or remove the field", "the leader has no region to return to")
	}
}

func (c scheduleValidator) validateDrills(drills []regions.DrillSchedule) {
	seen := map[string]bool{}
	for i, d := range drills {
		path, name := indexPath("spec.schedules.drills", i), schedules.DrillName(d)
		switch {
		case d.Name != "" && (len(validation.IsDNS1123Label(d.Name)) > 0 || len(d.Name) > maxDrillNameLength):
			c.errorf(path+".name", CodeInvalidSchedule,
				fmt.Sprintf("use at most %d lower-case letters, digits and hyphens", maxDrillNameLength),
				"%q is not a valid name for a drill", truncateForMessage(d.Name))
		case seen[name]:
			c.errorf(path, CodeInvalidSchedule, "set a different name on each drill", "two drills are named %q", truncateForMessage(name))
		}
		seen[name] = true
		isValid := c.validateCron(path, d.Cron)
		if shortest, _ := regions.CronIntervals(d.Cron); isValid && shortest < time.Hour {
			c.warnf(path+".cron", codeDoubtfulSchedule, "put a single value, such as 0, in the minute field",
				"%q starts a drill several times an hour", d.Cron)
		}
		c.validateOptionalDuration(path+".deadline", d.Deadline, time.Minute)
		c.validateUploader(path+".uploader", d.Uploader)
		c.rejectPasswords(path+".probe", d.Probe)
		if slices.ContainsFunc(d.Probe, func(probe string) bool { return strings.HasPrefix(probe, "exec:") }) {
			c.warnf(path+".probe", codeDoubtfulSchedule, "use pod:COMMAND, unless spec.helperImage has the program",
				"an exec: probe runs in the Job's pod, and quorate's image has no shell")
		}
		if connectionPasswordPattern.MatchString(d.Query) {
			c.errorf(path+".query", CodeInvalidSchedule, "remove the connection string",
				"the query contains a password, which the CronJob and every plan would show")
		}
		c.rejectBackupCommand(path, d)
		if isValid && d.Drill != schedules.RestoreDrill {
			c.checkWithinWindows(path+".cron", d.Cron)
		}
	}
}

// checkWithinWindows tries the first runs of each season, because daylight saving time can move a window.
func (c scheduleValidator) checkWithinWindows(path, when string) {
	for month := time.January; month <= time.December; month += 3 {
		at := time.Date(2030, month, 1, 0, 0, 0, 0, time.UTC)
		for range 10 {
			at = regions.NextCronTime(when, c.t.Spec.Schedules.TimeZone, at)
			if !at.IsZero() && !c.t.Spec.Rollout.NextWindowStart(at).IsZero() {
				c.errorf(path, CodeInvalidSchedule, "start the drill inside a window, and compare the time zones",
					"%q starts the drill outside rollout.windows, for example on a %s", when, at.Format("Monday at 15:04 UTC"))
				return
			}
		}
	}
}

// rejectBackupCommand applies to the drills that need a recent backup. A Job runs no program that the recorded topology names.
func (c scheduleValidator) rejectBackupCommand(path string, d regions.DrillSchedule) {
	r := c.t.Spec.Rollout
	if d.Drill != schedules.RestoreDrill && len(r.BackupCommand) > 0 && (r.RequireBackup != "" || d.Drill == "full-restart") {
		c.errorf(path, CodeInvalidSchedule, "start `quorate drill run` from a scheduler that has the program",
			"this drill needs rollout.backupCommand, which a Job does not run")
	}
}

func (c scheduleValidator) validateUploader(path string, u *regions.Uploader) {
	if u == nil {
		return
	}
	if u.Image == "" {
		c.errorf(path+".image", codeMissingImage, "name an image that has your object store's client", "%s.image is missing", path)
	} else {
		c.validateImage(path+".image", u.Image)
	}
	if len(u.Command) == 0 || u.Command[0] == "" {
		c.errorf(path+".command", CodeInvalidSchedule, "list the program and its arguments; the image's entrypoint is not used",
			"the uploader has no command")
	}
	c.rejectPasswords(path+".command", u.Command)
	if u.Secret != "" && (len(validation.IsDNS1123Subdomain(u.Secret)) > 0 || strings.HasPrefix(u.Secret, schedules.ObjectName(""))) {
		c.errorf(path+".secret", CodeInvalidSchedule, "use lower-case letters, digits and hyphens. Names that start with quorate- are "+
			"reserved for cluster credentials", "the uploader cannot use the Secret %q", truncateForMessage(u.Secret))
	}
}

func (c scheduleValidator) rejectPasswords(path string, values []string) {
	for i, value := range values {
		if passwordPattern.MatchString(value) || redact.IsCredential(redact.TokenInURL(value)) {
			c.errorf(indexPath(path, i), CodeInvalidSchedule,
				"use an environment variable from a Secret, or an address without credentials",
				"the value contains a password or a token, which the CronJob and every plan would show")
		}
	}
}

func (c scheduleValidator) validateOptionalDuration(path, value string, minimum time.Duration) {
	if value != "" {
		c.validateDuration(path, value, minimum)
	}
}
