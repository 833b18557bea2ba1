package regions

import (
	"cmp"

	"quorate.dev/quorate/internal/profiles"
)

// effectiveDataQuota returns spec.dataQuota or the database's default, or "" if the database has no quota.
func (t *Topology) effectiveDataQuota() string {
	return cmp.Or(t.Spec.DataQuota, t.ProfileFacts().Topology.DataQuota.Default)
}

// maxQuotaForVolume returns the largest quota, rounded down to whole MiB, that leaves space for the database's other files.
func maxQuotaForVolume(rules profiles.DataQuota, volume int64) int64 {
	return max(0, volume-QuantityBytes(rules.Overhead)) / rules.Copies / MinPlausibleBytes * MinPlausibleBytes
}

// InitialDataQuota returns spec.dataQuota for a new deployment whose volumes are too small for the database's default quota. It is empty if
// the default fits, if no quota fits, or if the profile has none.
func InitialDataQuota(profile, size string) string {
	facts, _ := profiles.Of(profile)
	rules := facts.Topology.DataQuota
	if rules.Flag == "" {
		return ""
	}
	if quota := maxQuotaForVolume(rules, QuantityBytes(size)); quota > 0 && quota < QuantityBytes(rules.Default) {
		return FormatQuantity(quota)
	}
	return ""
}

// DataQuotaPath is the path of that field.
const DataQuotaPath = "spec.dataQuota"
