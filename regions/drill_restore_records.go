package regions

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"
)

// RestoreDrills is the history of restore drills in the state ConfigMap. It is apart from that of other drills, which it would displace.
type RestoreDrills struct {
	FormatVersion string               `json:"format_version"`
	Drills        []RestoreDrillRecord `json:"drills"` // oldest first
}

// RestoreDrillRecord is a finished restore drill.
type RestoreDrillRecord struct {
	Run     string    `json:"run"`
	Began   time.Time `json:"began"`
	User    string    `json:"who,omitempty"`
	Cluster string    `json:"cluster"`
	Verdict string    `json:"verdict"`
	// Problems are the codes of the reasons why it did not pass.
	Problems []string `json:"problems,omitempty"`
	// RecoveryTime is 0, and RecoveryPoint nil, if it was not measured.
	RecoveryTime  time.Duration  `json:"recovery_time_ns,omitempty"`
	RecoveryPoint *time.Duration `json:"recovery_point_ns,omitempty"`
}

// Passed reports whether the drill met its objectives.
func (r RestoreDrillRecord) Passed() bool { return r.Verdict == "passed" }

// With adds a drill, and drops the oldest beyond the limit. It keeps the latest one that passed, which an alert needs.
func (h RestoreDrills) With(d RestoreDrillRecord) RestoreDrills {
	d.User = truncateBytes(d.User, maxFieldBytes)
	out := append(slices.DeleteFunc(slices.Clone(h.Drills), func(k RestoreDrillRecord) bool { return k.Run == d.Run }), d)
	slices.SortStableFunc(out, func(a, b RestoreDrillRecord) int { return a.Began.Compare(b.Began) })
	for len(out) > maxRecordedDrills {
		at := 0
		if out[0].Passed() && !slices.ContainsFunc(out[1:], RestoreDrillRecord.Passed) {
			at = 1
		}
		out = slices.Delete(out, at, at+1)
	}
	return RestoreDrills{FormatVersion: "1.0", Drills: out}
}

// RecordedRestoreDrills returns the restore drills that any cluster has recorded, newest first.
func RecordedRestoreDrills(states []ClusterState) []RestoreDrillRecord {
	var out []RestoreDrillRecord
	for _, s := range states {
		for _, d := range s.Stored.RestoreDrills.Drills {
			if !slices.ContainsFunc(out, func(k RestoreDrillRecord) bool { return k.Run == d.Run }) {
				out = append(out, d)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b RestoreDrillRecord) int { return b.Began.Compare(a.Began) })
	return out
}

// RestoreDrillName is the name of a restore drill's pod and PVC, and of its namespace if it has its own. It is fixed, so that a drill finds
// what the previous one has left, and RBAC can restrict deletions to it.
func RestoreDrillName(deployment, namespace string) string {
	const limit = 63 // of a namespace
	name := "quorate-restore-drill-" + deployment
	if len(name) > limit || namespace != deployment { // two namespaces can have deployments of one name
		return fmt.Sprintf("%.54s-%.4x", name, sha256.Sum256([]byte(namespace+"/"+deployment)))
	}
	return name
}
