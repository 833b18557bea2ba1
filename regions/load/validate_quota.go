package load

import (
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// validateDataQuota checks only an explicit quota: without one, volumes may have any size.
func (c workloadValidator) validateDataQuota() {
	s, rules := c.t.Spec, c.t.ProfileFacts().Topology.DataQuota
	if s.DataQuota == "" && !c.isSet(regions.DataQuotaPath) {
		return
	}
	if rules.Flag == "" {
		c.errorf(regions.DataQuotaPath, codeNotForProfile, "remove dataQuota", "profile \"%s\" does not support dataQuota", s.Profile)
		return
	}
	if _, valid := c.validatePositiveQuantity(regions.DataQuotaPath, s.DataQuota); !valid {
		return
	}
	if problem, hint := ExplainWrongUnit("dataQuota", s.DataQuota); problem != "" {
		c.errorf(regions.DataQuotaPath, codeInvalidQuantity, hint, "%s", problem)
		return
	}
	if regions.QuantityBytes(s.DataQuota) <= 0 {
		c.errorf(regions.DataQuotaPath, codeInvalidQuantity, "use a size such as "+rules.Default, "%q is too large",
			truncateForMessage(s.DataQuota))
		return
	}
	c.warnFractionalSize(regions.DataQuotaPath, s.DataQuota)
	if regions.QuantityBytes(s.DataQuota) > regions.QuantityBytes(rules.Suggested) {
		c.warnf(regions.DataQuotaPath, codeLargeQuota,
			"before you use this quota, test how long a replica takes to start and to resync with "+
				"that much data",
			"dataQuota %s exceeds the maximum of %s that %s recommends", s.DataQuota, rules.Suggested, s.Profile)
	}
	c.validateQuotaFitsVolumes(rules)
}

// validateQuotaFitsVolumes compares the quota with the smallest volume.
func (c workloadValidator) validateQuotaFitsVolumes(rules profiles.DataQuota) {
	var where, size string
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, _ string) {
		if own := c.t.StorageOf(cl).Size; regions.QuantityBytes(own) > 0 &&
			(size == "" || regions.QuantityBytes(own) < regions.QuantityBytes(size)) {
			where, size = cl.Name, own
		}
	})
	written := c.t.Spec.DataQuota
	quota := regions.QuantityBytes(written)
	hint := "set storage.size to at least " + regions.FormatQuantity(rules.Copies*quota+regions.QuantityBytes(rules.Overhead)) +
		", or lower dataQuota"
	switch {
	case size == "": // already reported
	case quota > regions.QuantityBytes(size):
		c.errorf(regions.DataQuotaPath, codeQuotaOverVolume, hint, "dataQuota %s exceeds the volume size in cluster %s (%s)", written,
			truncateForMessage(where), size)
	case quota > (regions.QuantityBytes(size)-regions.QuantityBytes(rules.Overhead))/rules.Copies:
		c.warnf(regions.DataQuotaPath, codeQuotaFillsVolume, hint,
			"dataQuota %s is too large for the %s volumes in cluster %s. At peak, each "+
				"volume must hold %d copies of the data, plus %s of other files", written, size, truncateForMessage(where), rules.Copies,
			rules.Overhead)
	}
}
