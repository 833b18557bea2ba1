package fullness

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// Need is the action that brings all members below [WarningPercent] of their quota.
type Need string

// The required actions.
const (
	NeedsRoom         Need = "room"            // too much data is in use
	NeedsDefragment   Need = "defragmentation" // defragmentation is sufficient
	MayNeedRoom       Need = "either"          // the members disagree, or none reported its usage
	NeedsOnlyToDisarm Need = "disarming"       // all members are below the threshold again
)

// Way holds the commands that free space within the database's quota. Commands that would not help are empty.
type Way struct {
	Needs Need `json:"needs"`
	// Field is the topology field that raises the quota. The alternative is to run the following commands in order.
	Field      string   `json:"field"`
	Delete     string   `json:"delete,omitempty"`
	Compact    string   `json:"compact,omitempty"`
	Defragment []string `json:"defragment,omitempty"` // one per member that may be too large
	Disarm     string   `json:"disarm,omitempty"`
	// LivenessSeconds is how long Defragment can block a member before its liveness probe restarts it, or 0 if no limit is known.
	LivenessSeconds int `json:"liveness_seconds,omitempty"`
}

// advise sets the alarm and the remediation. clusterSamples holds the response of one member per cluster.
func (r *Report) advise(out kustomize.WayOut, all []regions.ReplicaID, words []answers.Space) {
	raised := slices.DeleteFunc(slices.Clone(words), func(m answers.Space) bool { return !m.Alarm })
	if 2*len(raised) > len(words) {
		r.Alarm = out.Alarm
	}
	if r.Alarm == "" && (len(r.Quotas) == 0 || r.Quotas[0].Percent < Urgent) {
		return
	}
	large := slices.DeleteFunc(slices.Clone(all), func(id regions.ReplicaID) bool {
		return slices.ContainsFunc(r.Quotas, func(f Figure) bool { return f.ID == id && f.Percent < Urgent })
	})
	r.Way = &Way{Needs: r.needs(large), Field: out.Field}
	if r.Alarm == "" && r.Way.Needs != NeedsDefragment {
		return
	}
	const client = "quorate client -- "
	for _, id := range large {
		r.Way.Defragment = append(r.Way.Defragment, "quorate client --replica "+regions.InLine(id.String())+" -- "+out.Defragment)
	}
	if r.Alarm == "" {
		return
	}
	r.Way.Disarm = client + out.Disarm
	if r.Way.Needs == NeedsRoom || r.Way.Needs == MayNeedRoom {
		// Use the median, so that no single cluster decides how much history is discarded.
		slices.SortFunc(words, func(a, b answers.Space) int { return cmp.Compare(a.Revision, b.Revision) })
		revision := strconv.FormatInt(words[(len(words)-1)/2].Revision, 10)
		r.Way.Delete, r.Way.Compact = client+out.Delete, client+strings.ReplaceAll(out.Compact, "{revision}", revision)
	}
}

// needs decides by the members' in-use sizes. All members hold the same data, but each updates this size only when it writes, so an idle
// member still reports its size from before a compaction.
func (r *Report) needs(large []regions.ReplicaID) Need {
	crowded := 0
	for _, f := range r.Quotas {
		if percent(f.InUse, f.Of) >= Urgent {
			crowded++
		}
	}
	switch {
	case len(large) == 0:
		return NeedsOnlyToDisarm
	case len(r.Quotas) == 0:
		return MayNeedRoom
	case crowded == len(r.Quotas):
		return NeedsRoom
	case crowded == 0:
		return NeedsDefragment
	}
	return MayNeedRoom
}
