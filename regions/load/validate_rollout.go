package load

import (
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

type rolloutValidator struct{ validator }

func (c rolloutValidator) validate() {
	r := c.t.Spec.Rollout
	c.validateRegionOrder(r.Order)
	c.validateLeaderRegions()
	if r.MaxUnavailable < 1 {
		c.errorf("spec.rollout.maxUnavailable", codeInvalidMaxUnavailable, "use an integer of 1 or more",
			"maxUnavailable %d would not allow any replica to be updated", r.MaxUnavailable)
	}
	if r.Canary.Replicas < 0 {
		c.errorf("spec.rollout.canary.replicas", codeInvalidCanary, "use 1, or 0 for no canary",
			"%d is not a valid number of canary replicas", r.Canary.Replicas)
	}
	if total := len(c.replicasIfValid()); total > 0 && r.Canary.Replicas > total {
		c.errorf("spec.rollout.canary.replicas", codeInvalidCanary, "use a smaller number, such as 1: canary replicas are updated "+
			"before the rest",
			"canary.replicas is %d, but the total number of replicas is only %d", r.Canary.Replicas, total)
	}
	c.validateDuration("spec.rollout.soak", r.Soak, 0)
	c.validateDuration("spec.rollout.timeout", r.Timeout, time.Second)
	if c.isSet("spec.rollout.canary.soak") {
		c.validateDuration("spec.rollout.canary.soak", r.Canary.Soak, 0)
	}
	if c.isSet("spec.rollout.gateInterval") {
		c.validateDuration("spec.rollout.gateInterval", r.GateInterval, 0)
	}
	c.validateApproveRegions(r.Approve)
	if c.isSet("spec.rollout.finalizeAfter") {
		c.validateFinalizeAfter(r.FinalizeAfter)
	}
	c.validateEnum("spec.rollout.onFailure", r.OnFailure, onFailureModes())
	for i, w := range r.Windows {
		c.validateMaintenanceWindow(indexPath("spec.rollout.windows", i), w)
	}
	c.validateBackupSettings(r)
}

func (c rolloutValidator) validateMaintenanceWindow(at string, w regions.Window) {
	for i, day := range w.Days {
		c.validateEnum(indexPath(at+".days", i), day, regions.WeekdayNames())
	}
	if _, err := time.Parse(regions.TimeOfDayLayout, w.From); w.From == regions.MidnightWindowEnd {
		c.errorf(at+".from", codeInvalidWindow, "set `from: \"00:00\"`, and list the following day in the \"days\" field",
			"a maintenance window cannot start at %s", regions.MidnightWindowEnd)
	} else if err != nil {
		c.errorf(at+".from", codeInvalidWindow, "use HH:MM, such as 22:00", "%q is not a valid time of day", truncateForMessage(w.From))
	}
	if _, err := regions.ParseWindowEnd(w.To); err != nil {
		c.errorf(at+".to", codeInvalidWindow, "use HH:MM, such as 04:00, or 24:00 for midnight", "%q is not a valid time of day",
			truncateForMessage(w.To))
	}
	const hint = "use an IANA name such as Europe/Berlin, or remove timeZone to use UTC"
	switch _, err := time.LoadLocation(w.TimeZone); {
	case err != nil:
		c.errorf(at+".timeZone", codeInvalidWindow, hint, "unknown time zone %q", truncateForMessage(w.TimeZone))
	case regions.IsLocalTimeZone(w.TimeZone):
		c.warnf(at+".timeZone", codeLocalTimeZone, hint, "time zone %s depends on the machine that runs quorate, so it can differ "+
			"between a laptop and a CI pipeline", w.TimeZone)
	}
}

func (c rolloutValidator) validateBackupSettings(r regions.Rollout) {
	const command = "spec.rollout.backupCommand"
	if c.isSet(command) && (len(r.BackupCommand) == 0 || r.BackupCommand[0] == "") {
		c.errorf(command, codeInvalidCommand, "list the program and its arguments, such as [./last-backup.sh]",
			"backupCommand does not specify a program")
	}
	if !c.isSet("spec.rollout.requireBackup") {
		return
	}
	c.validateDuration("spec.rollout.requireBackup", r.RequireBackup, time.Minute)
	if facts := c.t.ProfileFacts(); len(r.BackupCommand) == 0 && facts.Hooks.Backup == nil && facts.Snapshots == nil {
		c.errorf("spec.rollout.requireBackup", codeNotForProfile, "set rollout.backupCommand to a command that prints when the latest "+
			"backup finished",
			"rollout.backupCommand is required, because profile \"%s\" cannot query the database for its latest backup",
			truncateForMessage(c.t.Spec.Profile))
	}
}

func (c rolloutValidator) validateFinalizeAfter(after string) {
	c.validateDuration("spec.rollout.finalizeAfter", after, 0)
	if c.t.ProfileFacts().Upgrade.Finalization == nil {
		c.errorf("spec.rollout.finalizeAfter", codeNotForProfile, "remove finalizeAfter",
			"profile \"%s\" does not support deferring the finalization of an upgrade", truncateForMessage(c.t.Spec.Profile))
	}
}

// replicasIfValid returns nil if a replica count is invalid, so that a typo cannot allocate millions of replicas.
func (c rolloutValidator) replicasIfValid() []regions.Replica {
	if c.hasCode(codeInvalidReplicas, codeTooManyReplicas) {
		return nil
	}
	return c.t.Replicas()
}

// validateRegionOrder checks that rollout.order lists each region exactly once.
func (c rolloutValidator) validateRegionOrder(order []string) {
	known := lists.Map(c.t.Spec.Regions, func(r regions.Region) string { return r.Name })
	seen := map[string]bool{}
	for i, name := range order {
		at := indexPath("spec.rollout.order", i)
		switch {
		case !slices.Contains(known, name):
			c.errorf(at, codeOrderUnknownRegion, texts.SuggestName(name, known),
				"rollout.order lists region %q, which is not in the topology",
				truncateForMessage(name))
		case seen[name] && c.isSet("spec.rollout.order"):
			c.errorf(at, codeOrderRepeatsRegion, "list each region once", "rollout.order lists region %q twice", truncateForMessage(name))
		}
		seen[name] = true
	}
	for _, name := range known {
		if !seen[name] && name != "" {
			c.errorf("spec.rollout.order", codeOrderMissesRegion, "add the region to rollout.order, or remove rollout.order to update "+
				"regions in the order of the file",
				"rollout.order does not list region %q", truncateForMessage(name))
			seen[name] = true
		}
	}
}

func (c rolloutValidator) validateApproveRegions(names []string) {
	known := lists.Map(c.t.Spec.Regions, func(r regions.Region) string { return r.Name })
	for i, name := range names {
		if !slices.Contains(known, name) {
			c.errorf(indexPath("spec.rollout.approve", i), codeOrderUnknownRegion, texts.SuggestName(name, known),
				"rollout.approve lists region %q, which is not in the topology", truncateForMessage(name))
		}
	}
}

func (c rolloutValidator) validateLeaderRegions() {
	const field = "spec.preferredLeaderRegions"
	preferred, known := c.t.Spec.PreferredLeaderRegions, lists.Map(c.t.Spec.Regions, func(r regions.Region) string { return r.Name })
	if limit := c.t.ProfileFacts().Hooks.LeadershipTransfer.DescribeLimit(); len(preferred) > 0 && limit != "" {
		c.errorf(field, codeNotForProfile, "remove preferredLeaderRegions", "profile \"%s\" cannot move the leader: %s",
			truncateForMessage(c.t.Spec.Profile), limit)
	}
	for i, name := range preferred {
		switch {
		case !slices.Contains(known, name):
			c.errorf(indexPath(field, i), codeInvalidLeaderRegion, texts.SuggestName(name, known),
				"preferredLeaderRegions lists region %q, which is not in the topology", truncateForMessage(name))
		case c.t.Spec.Regions[slices.Index(known, name)].HasOnlyReadReplicas():
			c.errorf(indexPath(field, i), codeInvalidLeaderRegion, "remove the region from the list",
				"preferredLeaderRegions lists region %q, which has only read replicas", truncateForMessage(name))
		case slices.Index(preferred, name) < i:
			c.errorf(indexPath(field, i), codeInvalidLeaderRegion, "list each region once", "preferredLeaderRegions lists region %q twice",
				truncateForMessage(name))
		}
	}
}
