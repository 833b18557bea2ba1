package podaudit

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/planner/rollout/journal"
)

// errorRecordingTB records errors instead of failing the test.
type errorRecordingTB struct {
	testing.TB
	messages []string
}

func (v *errorRecordingTB) Helper() {}
func (v *errorRecordingTB) Errorf(format string, args ...any) {
	v.messages = append(v.messages, fmt.Sprintf(format, args...))
}

// newIntentEntry returns the journal entry for a decision to take a replica down, based on these resourceVersions.
func newIntentEntry(step, use1, usw1 string) journal.Entry {
	e := journal.Entry{Event: journal.StepIntended, Kind: strings.Split(step, "/")[1], Step: step, Seen: map[string]map[string]string{}}
	for cluster, version := range map[string]string{"use1": use1, "usw1": usw1} {
		if version != "" {
			e.Seen[cluster] = map[string]string{"pods": version}
		}
	}
	return e
}

func TestAssertOneDownAtATime(t *testing.T) {
	up := []Event{{ResourceVersion: 1, Pod: "db-0", Ready: true}, {ResourceVersion: 2, Pod: "db-1", Ready: true}}
	restart := func(version uint64, pod string) []Event {
		return []Event{{ResourceVersion: version, Pod: pod}, {ResourceVersion: version + 1, Pod: pod, Ready: true}}
	}
	for name, test := range map[string]struct {
		use1, usw1 []Event
		entries    []journal.Entry
		order      []string
		wantErrors []string // a substring of each error
	}{
		"one after the other": {
			use1: slices.Concat(up, restart(10, "db-1"), restart(20, "db-0")), usw1: up,
			entries: []journal.Entry{
				newIntentEntry("use1/partition/db-1", "5", "5"), newIntentEntry("use1/partition/db-1", "5", "5"),
				newIntentEntry("use1/partition/db-0", "11", "5"),
			},
			order: []string{"use1/db-1", "use1/db-0"},
		},
		"its own target may be down": {
			use1: slices.Concat(up, restart(10, "db-1")), usw1: up,
			entries: []journal.Entry{newIntentEntry("use1/replace/db-1", "10", "5")},
			order:   []string{"use1/db-1"},
		},
		"while another is down in another cluster": {
			use1: slices.Concat(up, restart(20, "db-1")), usw1: slices.Concat(up, restart(7, "db-0")),
			entries:    []journal.Entry{newIntentEntry("use1/partition/db-1", "5", "7")},
			order:      []string{"use1/db-1"},
			wantErrors: []string{"usw1/db-0"},
		},
		"in no cluster snapshot": {
			use1: up, usw1: up,
			entries:    []journal.Entry{newIntentEntry("use1/partition/db-1", "5", "")},
			order:      []string{"use1/db-1"},
			wantErrors: []string{"usw1"},
		},
		"two of a cluster at once": {
			use1: slices.Concat(up, []Event{{ResourceVersion: 10, Pod: "db-1"}, {ResourceVersion: 11, Pod: "db-0"}}), usw1: up,
			wantErrors: []string{"use1: 2 "},
		},
		"a member is terminated while another is down": {
			use1: slices.Concat(up, restart(20, "db-1")[:1]), usw1: slices.Concat(up, restart(7, "db-0")),
			entries:    []journal.Entry{newIntentEntry("use1/remove/db-1", "5", "5"), newIntentEntry("use1/shrink/db-1", "5", "7")},
			order:      []string{"use1/db-1"},
			wantErrors: []string{"usw1/db-0"},
		},
		"a removed member is not down": {
			use1: slices.Concat(up, []Event{{ResourceVersion: 10, Pod: "db-1", Deleted: true}}, restart(20, "db-0")), usw1: up,
			entries: []journal.Entry{newIntentEntry("use1/shrink/db-1", "5", "5"), newIntentEntry("use1/disk/db-0", "15", "5")},
			order:   []string{"use1/db-1", "use1/db-0"},
		},
		"a member without a pod is down": {
			use1: slices.Concat(up, []Event{{ResourceVersion: 10, Pod: "db-1", Deleted: true}}), usw1: up,
			entries:    []journal.Entry{newIntentEntry("usw1/disk/db-0", "15", "5")},
			order:      []string{"usw1/db-0"},
			wantErrors: []string{"use1/db-1"},
		},
		"other steps are not disruptions": {
			use1: up, usw1: up,
			entries: []journal.Entry{
				{Event: journal.StepIntended, Kind: "apply", Step: "use1/apply"}, newIntentEntry("use1/partition/hold/db", "", ""),
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := &Recorder{events: map[string][]Event{"use1": test.use1, "usw1": test.usw1}}
			v := &errorRecordingTB{TB: t}
			if order := r.AssertOneDownAtATime(v, test.entries); !slices.Equal(order, test.order) {
				t.Errorf("order %v, want %v", order, test.order)
			}
			if len(v.messages) != len(test.wantErrors) {
				t.Fatalf("violations %q, want %q", v.messages, test.wantErrors)
			}
			for i, want := range test.wantErrors {
				if !strings.Contains(v.messages[i], want) {
					t.Errorf("violation %q, want %q", v.messages[i], want)
				}
			}
		})
	}
}
