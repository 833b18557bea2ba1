package regions

import (
	"slices"
	"time"
)

// DrillRecord is a completed drill, as stored in the state ConfigMap.
type DrillRecord struct {
	Run     string    `json:"run"`
	Began   time.Time `json:"began"`
	Drill   string    `json:"drill"` // such as region-loss
	Lost    string    `json:"lost"`  // the failure domain, such as eu
	Verdict string    `json:"verdict"`
	// Least and Most bound the time until all probes succeeded again. Never is true if some probe did not recover.
	Least     time.Duration `json:"least_ns"`
	Most      time.Duration `json:"most_ns"`
	Never     bool          `json:"never,omitempty"`
	Objective time.Duration `json:"aim_ns"`
	// WritesLost is set if the drill checked for lost writes.
	WritesLost *int `json:"writes_lost,omitempty"`
}

// maxRecordedDrills covers more than two years of monthly drills.
const maxRecordedDrills = 30

// AppendDrill adds a drill to a cluster's list, and drops the oldest beyond the limit.
func AppendDrill(known []DrillRecord, d DrillRecord) []DrillRecord {
	out := append(slices.DeleteFunc(slices.Clone(known), func(k DrillRecord) bool { return k.Run == d.Run }), d)
	slices.SortFunc(out, func(a, b DrillRecord) int { return a.Began.Compare(b.Began) })
	return out[max(0, len(out)-maxRecordedDrills):]
}

// RecordedDrills returns the drills that any cluster has recorded, newest first.
func RecordedDrills(states []ClusterState) []DrillRecord {
	var out []DrillRecord
	for _, s := range states {
		for _, d := range s.Stored.Drills {
			if !slices.ContainsFunc(out, func(k DrillRecord) bool { return k.Run == d.Run }) {
				out = append(out, d)
			}
		}
	}
	slices.SortFunc(out, func(a, b DrillRecord) int { return b.Began.Compare(a.Began) })
	return out
}

// DrillNote holds further details of a drill. It is stored under its own key.
type DrillNote struct {
	Run  string `json:"run"`
	User string `json:"who,omitempty"`
	// Gap is the upper bound of the longest downtime of any probe since the failure was injected; 0 if unknown.
	Gap        time.Duration   `json:"gap_ns,omitempty"`
	Failed     bool            `json:"failed,omitempty"` // at least one probe failed
	ProbeScope DrillProbeScope `json:"asked,omitempty"`
	// Audited is true if the drill checked for lost writes. Acknowledged is the number of acknowledged writes.
	Audited      bool `json:"audited,omitempty"`
	Acknowledged int  `json:"acknowledged,omitempty"`
}

// DrillProbeScope is the set of targets that a drill probed.
type DrillProbeScope string

// The probe scopes.
const (
	ProbedDatabaseOnly DrillProbeScope = "database"
	ProbedExtraTargets DrillProbeScope = "more" // also user-specified targets
)

// AppendDrillNote appends a note to a cluster's list, and drops the oldest beyond the limit.
func AppendDrillNote(known []DrillNote, n DrillNote) []DrillNote {
	n.User = truncateBytes(n.User, maxFieldBytes)
	out := append(slices.DeleteFunc(slices.Clone(known), func(k DrillNote) bool { return k.Run == n.Run }), n)
	return out[max(0, len(out)-maxRecordedDrills):]
}

// FindDrillNote returns a drill's note from any cluster, or the zero value.
func FindDrillNote(states []ClusterState, run string) DrillNote {
	for _, s := range states {
		if at := slices.IndexFunc(s.Stored.DrillNotes, func(n DrillNote) bool { return n.Run == run }); at >= 0 {
			return s.Stored.DrillNotes[at]
		}
	}
	return DrillNote{}
}

// DrillProbeName starts the names of the NetworkPolicies that admit a drill's probe to the proxies.
func DrillProbeName(deployment string) string { return DrillObjectName(deployment) + "-probe" }
