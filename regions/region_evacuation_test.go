package regions

import (
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func TestNewestEvacuationAppliesUntilExpiry(t *testing.T) {
	t.Parallel()
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	on, off := Evacuation{On: true, At: at(1)}, Evacuation{At: at(2)}
	for name, test := range map[string]struct {
		records []map[string]Evacuation
		want    bool
	}{
		"nothing recorded":                    {nil, false},
		"of another cluster":                  {[]map[string]Evacuation{{"usw1": on}}, false},
		"evacuated":                           {[]map[string]Evacuation{nil, {"use1": on}}, true},
		"restored while one cluster was down": {[]map[string]Evacuation{{"use1": off}, {"use1": on}}, false},
		"evacuated once more":                 {[]map[string]Evacuation{{"use1": {On: true, At: at(3)}}, {"use1": off}}, true},
		"temporary":                           {[]map[string]Evacuation{{"use1": {On: true, At: at(1), Until: at(11)}}}, true},
		"temporary, expired":                  {[]map[string]Evacuation{{"use1": {On: true, At: at(1), Until: at(10)}}}, false},
	} {
		_, got := ActiveEvacuation("use1", at(10), slices.Values(test.records))
		assert.Equal(t, got, test.want, name)
	}
}

func TestRecordedDrillsAreBoundedAndSorted(t *testing.T) {
	t.Parallel()
	drill := func(n int) DrillRecord { return DrillRecord{Run: string(rune('a' + n)), Began: time.Unix(int64(n), 0)} }
	var one, two ClusterState
	for n := range maxRecordedDrills + 5 {
		one.Stored.Drills = AppendDrill(AppendDrill(one.Stored.Drills, drill(n)), drill(n))
	}
	two.Stored.Drills = AppendDrill(two.Stored.Drills, drill(50))
	known := RecordedDrills([]ClusterState{one, two, one})
	assert.Equal(t, len(known), maxRecordedDrills+1)
	assert.DeepEqual(t, known[:2], []DrillRecord{drill(50), drill(maxRecordedDrills + 4)})
}
