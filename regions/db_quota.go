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
	return max(0, volume-QuantityBytes(rules.Beside)) / rules.Copies / minPlausibleBytes * minPlausibleBytes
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

const dataQuotaPath = "spec.dataQuota"

// validateDataQuota checks only an explicit quota: without one, volumes may have any size.
func (c workloadValidator) validateDataQuota() {
	s, rules := c.t.Spec, c.t.ProfileFacts().Topology.DataQuota
	if s.DataQuota == "" && !c.isSet(dataQuotaPath) {
		return
	}
	if rules.Flag == "" {
		c.errorf(dataQuotaPath, codeNotForProfile, "remove dataQuota", "profile \"%s\" does not support dataQuota", s.Profile)
		return
	}
	if _, valid := c.validatePositiveQuantity(dataQuotaPath, s.DataQuota); !valid {
		return
	}
	if problem, hint := ExplainWrongUnit("dataQuota", s.DataQuota); problem != "" {
		c.errorf(dataQuotaPath, codeInvalidQuantity, hint, "%s", problem)
		return
	}
	if QuantityBytes(s.DataQuota) <= 0 {
		c.errorf(dataQuotaPath, codeInvalidQuantity, "use a size such as "+rules.Default, "%q is too large",
			truncateForMessage(s.DataQuota))
		return
	}
	c.warnFractionalSize(dataQuotaPath, s.DataQuota)
	if QuantityBytes(s.DataQuota) > QuantityBytes(rules.Suggested) {
		c.warnf(dataQuotaPath, codeLargeQuota, "before you use this quota, test how long a replica takes to start and to resync with "+
			"that much data",
			"dataQuota %s exceeds the maximum of %s that %s recommends", s.DataQuota, rules.Suggested, s.Profile)
	}
	c.validateQuotaFitsVolumes(rules)
}

// validateQuotaFitsVolumes compares the quota with the smallest volume.
func (c workloadValidator) validateQuotaFitsVolumes(rules profiles.DataQuota) {
	var where, size string
	c.forEachCluster(func(cl Cluster, _ Region, _ string) {
		if own := c.t.StorageOf(cl).Size; QuantityBytes(own) > 0 && (size == "" || QuantityBytes(own) < QuantityBytes(size)) {
			where, size = cl.Name, own
		}
	})
	written := c.t.Spec.DataQuota
	quota := QuantityBytes(written)
	hint := "set storage.size to at least " + FormatQuantity(rules.Copies*quota+QuantityBytes(rules.Beside)) + ", or lower dataQuota"
	switch {
	case size == "": // already reported
	case quota > QuantityBytes(size):
		c.errorf(dataQuotaPath, codeQuotaOverVolume, hint, "dataQuota %s exceeds the volume size in cluster %s (%s)", written,
			truncateForMessage(where), size)
	case quota > (QuantityBytes(size)-QuantityBytes(rules.Beside))/rules.Copies:
		c.warnf(dataQuotaPath, codeQuotaFillsVolume, hint, "dataQuota %s is too large for the %s volumes in cluster %s. At peak, each "+
			"volume must hold %d copies of the data, plus %s of other files", written, size, truncateForMessage(where), rules.Copies,
			rules.Beside)
	}
}
