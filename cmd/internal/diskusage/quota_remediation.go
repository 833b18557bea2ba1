package diskusage

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// RequiredAction is the action that brings all members below [WarningPercent] of their quota.
type RequiredAction string

// The required actions.
const (
	NeedsCapacity    RequiredAction = "room"            // too much data is in use
	NeedsDefragment  RequiredAction = "defragmentation" // defragmentation is sufficient
	MayNeedCapacity  RequiredAction = "either"          // the members disagree, or none reported its usage
	NeedsAlarmDisarm RequiredAction = "disarming"       // all members are below the threshold again
)

// QuotaRemediation holds the commands that free space within the database's quota. Commands that would not help are empty.
type QuotaRemediation struct {
	Needs RequiredAction `json:"needs"`
	// Field is the topology field that raises the quota. The alternative is to run the following commands in order.
	Field      string   `json:"field"`
	Delete     string   `json:"delete,omitempty"`
	Compact    string   `json:"compact,omitempty"`
	Defragment []string `json:"defragment,omitempty"` // one per member that may be too large
	Disarm     string   `json:"disarm,omitempty"`
	// LivenessSeconds is how long Defragment can block a member before its liveness probe restarts it, or 0 if no limit is known.
	LivenessSeconds int `json:"liveness_seconds,omitempty"`
}

// addRemediation sets the alarm and the remediation. clusterSamples holds the response of one member per cluster.
func (r *Report) addRemediation(commands profiles.QuotaRecoveryAdvice, all []regions.ReplicaID, clusterSamples []dboutput.QuotaUsage) {
	raised := slices.DeleteFunc(slices.Clone(clusterSamples), func(m dboutput.QuotaUsage) bool { return !m.Alarm })
	if 2*len(raised) > len(clusterSamples) {
		r.Alarm = commands.Alarm
	}
	if r.Alarm == "" && (len(r.Quotas) == 0 || r.Quotas[0].Percent < WarningPercent) {
		return
	}
	oversized := slices.DeleteFunc(slices.Clone(all), func(id regions.ReplicaID) bool {
		return slices.ContainsFunc(r.Quotas, func(f ReplicaUsage) bool { return f.ID == id && f.Percent < WarningPercent })
	})
	r.Remediation = &QuotaRemediation{Needs: r.requiredAction(oversized), Field: commands.Field}
	if r.Alarm == "" && r.Remediation.Needs != NeedsDefragment {
		return
	}
	const client = "quorate client -- "
	for _, id := range oversized {
		r.Remediation.Defragment = append(r.Remediation.Defragment, "quorate client --replica "+texts.SafeValue(id.String())+" -- "+
			commands.Defragment)
	}
	if r.Alarm == "" {
		return
	}
	r.Remediation.Disarm = client + commands.Disarm
	if r.Remediation.Needs == NeedsCapacity || r.Remediation.Needs == MayNeedCapacity {
		// Use the median, so that no single cluster decides how much history is discarded.
		slices.SortFunc(clusterSamples, func(a, b dboutput.QuotaUsage) int { return cmp.Compare(a.Revision, b.Revision) })
		revision := strconv.FormatInt(clusterSamples[(len(clusterSamples)-1)/2].Revision, 10)
		r.Remediation.Delete, r.Remediation.Compact = client+commands.Delete, client+strings.ReplaceAll(commands.Compact, "{revision}",
			revision)
	}
}

// requiredAction decides by the members' in-use sizes. All members hold the same data, but each updates this size only when it writes, so
// an idle member still reports its size from before a compaction.
func (r *Report) requiredAction(oversized []regions.ReplicaID) RequiredAction {
	nearQuota := 0
	for _, f := range r.Quotas {
		if cappedPercent(f.InUse, f.Capacity) >= WarningPercent {
			nearQuota++
		}
	}
	switch {
	case len(oversized) == 0:
		return NeedsAlarmDisarm
	case len(r.Quotas) == 0:
		return MayNeedCapacity
	case nearQuota == len(r.Quotas):
		return NeedsCapacity
	case nearQuota == 0:
		return NeedsDefragment
	}
	return MayNeedCapacity
}
