package drill

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// Trend summarises the runs of one drill and target, such as region-loss of eu.
type Trend struct {
	Drill  string              `json:"drill"`
	Lost   string              `json:"lost"`
	Runs   int                 `json:"runs"`
	Passed int                 `json:"passed"`
	Latest regions.DrillRecord `json:"latest"`
	// Before is the median upper bound on the recovery time of the earlier runs, or nil if there is none.
	Before *time.Duration `json:"before_ns,omitempty"`
}

// Trends groups records by drill and target. Both the records and the result are sorted newest first.
func Trends(records []regions.DrillRecord) []Trend {
	var out []Trend
	recoveryTimes := map[int][]time.Duration{} // of the earlier runs
	for _, d := range records {
		i := slices.IndexFunc(out, func(t Trend) bool { return t.Drill == d.Drill && t.Lost == d.Lost })
		if i < 0 {
			i = len(out)
			out = append(out, Trend{Drill: d.Drill, Lost: d.Lost, Latest: d})
		} else if !d.Never {
			recoveryTimes[i] = append(recoveryTimes[i], d.Most)
		}
		out[i].Runs++
		if d.Verdict == string(Passed) {
			out[i].Passed++
		}
	}
	for i, earlier := range recoveryTimes {
		slices.Sort(earlier)
		out[i].Before = &earlier[len(earlier)/2]
	}
	return out
}
