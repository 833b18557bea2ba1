package profiles

import (
	"fmt"
	"regexp"
	"slices"
)

// QuotaHooks read each member's data size, for a database that rejects writes once it exceeds its storage quota.
type QuotaHooks struct {
	// Show prints a JSON list with a row per member. It may fail and still print the rows of reachable members.
	Show Hook `yaml:"show"`
	// InOwnStatus declares that hooks.ownStatus.status prints the local replica's quota usage as one row, in the same format as
	// hooks.quota.show. While a cluster is unreachable, `quorate status` then runs the status hook in each remaining replica, which avoids
	// one timeout per unreachable member. If any of these replicas is not ready or reports no leader, it uses hooks.quota.show.
	InOwnStatus bool `yaml:"inOwnStatus" json:"-"`
	// Address is the column with the replica's URL. Size, InUse and Quota are the columns with its total size, used size and quota in
	// bytes.
	Address string `yaml:"address"`
	Size    string `yaml:"size"`
	InUse   string `yaml:"inUse"`
	Quota   string `yaml:"quota"`
	// Errors is the column that matches the regular expression Alarm while the quota alarm is active.
	Errors string `yaml:"errors"`
	Alarm  string `yaml:"alarm"`
	// Revision is the column whose value replaces {revision} in the advice.
	Revision string `yaml:"revision"`
	// Disarm re-enables writes. It prints a line for each cleared alarm, including those that do not match Alarm.
	Disarm Hook `yaml:"disarm"`
	// The advice is only displayed, so it is not part of the profile's digest.
	Advice QuotaRecoveryAdvice `yaml:"advice" json:"-"`
}

// QuotaRecoveryAdvice has the manual steps for a database that exceeded its quota. All commands are arguments of the profile's Client.
type QuotaRecoveryAdvice struct {
	// Alarm is the name of the quota alarm, and Field is the topology field that sets the quota.
	Alarm string `yaml:"alarm"`
	Field string `yaml:"field"`
	// BaseField replaces Field with a user base, whose manifests set the quota.
	BaseField string `yaml:"baseField"`
	// Delete deletes data, and Compact frees the space of deleted or overwritten data.
	Delete  string `yaml:"delete"`
	Compact string `yaml:"compact"`
	// Defragment shrinks the local member's data to its used size. The member serves no requests meanwhile.
	Defragment string `yaml:"defragment"`
	// Disarm re-enables writes.
	Disarm string `yaml:"disarm"`
}

func (s QuotaHooks) validate(fieldPath string, port int) []error {
	errs := append(s.Show.validate(fieldPath+".show", port), s.Disarm.validate(fieldPath+".disarm", port)...)
	if _, err := regexp.Compile(s.Alarm); err != nil {
		errs = append(errs, fmt.Errorf("%s.alarm: %w", fieldPath, err))
	}
	w := s.Advice
	if slices.Contains([]string{
		s.Address, s.Size, s.InUse, s.Quota, s.Errors, s.Alarm, s.Revision, w.Alarm, w.Field, w.Delete, w.Compact, w.Defragment, w.Disarm,
	}, "") {
		return append(errs, fmt.Errorf("%s: the fields \"address\", \"size\", \"inUse\", \"quota\", \"errors\", \"alarm\", \"revision\" "+
			"and all fields of \"advice\" are required", fieldPath))
	}
	return errs
}
