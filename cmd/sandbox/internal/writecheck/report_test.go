package writecheck

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func timeAtMillis(ms int) time.Time { return time.UnixMilli(int64(ms)) }

func ackedWrite(ms, n int) LogEntry { return LogEntry{At: timeAtMillis(ms), Op: OpWrite, Sequence: n} }

func failedWrite(ms, n int) LogEntry {
	return LogEntry{At: timeAtMillis(ms), Op: OpWrite, Sequence: n, Error: "no leader"}
}

func TestLongestGapIsBetweenAcknowledgedWrites(t *testing.T) {
	log := []LogEntry{ackedWrite(100, 1), ackedWrite(120, 2), failedWrite(500, 3), ackedWrite(920, 4), ackedWrite(950, 5)}
	for _, c := range []struct {
		name     string
		from, to time.Time
		gap      time.Duration
		acked    int
	}{
		{"the whole log", time.Time{}, time.Time{}, 800 * time.Millisecond, 4},
		{"before the failure", timeAtMillis(0), timeAtMillis(130), 100 * time.Millisecond, 2},
		{"a span that ends without a write counts to its end", timeAtMillis(110), timeAtMillis(900), 780 * time.Millisecond, 1},
		{"after it", timeAtMillis(921), time.Time{}, 29 * time.Millisecond, 1},
	} {
		report := Analyze(log, c.from, c.to)
		if report.LongestGap != c.gap || report.Acknowledged != c.acked {
			t.Errorf("%s: gap %s and %d acknowledged, want %s and %d", c.name, report.LongestGap, report.Acknowledged, c.gap, c.acked)
		}
	}
}

func TestAnalyzeFindsLostWrites(t *testing.T) {
	readAll := LogEntry{At: timeAtMillis(900), Op: OpReadAll, Found: []int{1, 4}}
	for _, c := range []struct {
		name string
		log  []LogEntry
		lost []int
	}{
		{"none lost", []LogEntry{ackedWrite(1, 1), ackedWrite(2, 4), readAll}, nil},
		{"one lost", []LogEntry{ackedWrite(1, 1), ackedWrite(2, 2), ackedWrite(3, 4), readAll}, []int{2}},
		{"a failed write may be missing", []LogEntry{ackedWrite(1, 1), failedWrite(2, 2), ackedWrite(3, 4), readAll}, nil},
		{"a failed write may have happened", []LogEntry{ackedWrite(1, 1), failedWrite(2, 4), readAll}, nil},
		{"written after the read", []LogEntry{ackedWrite(1, 1), readAll, ackedWrite(901, 5)}, nil},
		{"a stale read", []LogEntry{ackedWrite(1, 1), {At: timeAtMillis(2), Op: OpRead, Sequence: 1, Missing: true}, readAll}, []int{1}},
		{"a failed read reports no loss", []LogEntry{ackedWrite(1, 1), {At: timeAtMillis(2), Op: OpReadAll, Error: "no leader"}}, nil},
	} {
		if report := Analyze(c.log, time.Time{}, time.Time{}); !slices.Equal(report.Lost, c.lost) {
			t.Errorf("%s: lost %v, want %v", c.name, report.Lost, c.lost)
		}
	}
}

func TestVerifiedRequiresReadAllAfterLastWrite(t *testing.T) {
	readAll := LogEntry{Op: OpReadAll, Found: []int{1}}
	if !Analyze([]LogEntry{ackedWrite(1, 1), readAll}, time.Time{}, time.Time{}).Verified {
		t.Error("a final read does not count")
	}
	if Analyze([]LogEntry{ackedWrite(1, 1), readAll, ackedWrite(2, 2)}, time.Time{}, time.Time{}).Verified {
		t.Error("a read before the last write counts")
	}
	if Analyze([]LogEntry{ackedWrite(1, 1), {Op: OpReadAll, Error: "x"}}, time.Time{}, time.Time{}).Verified {
		t.Error("a failed read counts")
	}
}

func TestReadLogIgnoresTruncatedLastLine(t *testing.T) {
	entries, err := ReadLog(strings.NewReader("{\"op\":\"write\",\"n\":1}\n{\"op\":\"wri"))
	if err != nil || len(entries) != 1 || entries[0].Sequence != 1 {
		t.Errorf("got %v, %v", entries, err)
	}
	if _, err := ReadLog(strings.NewReader("{\"op\":\"write\"}\nnonsense\n")); err == nil || !strings.Contains(err.Error(), "line 2") {
		t.Errorf("got %v", err)
	}
}

func TestAnalyzePhasesSplitsLogAtMarks(t *testing.T) {
	var log strings.Builder
	if err := MarkPhase(&log, timeAtMillis(200), "partition"); err != nil {
		t.Fatal(err)
	}
	marked, err := ReadLog(strings.NewReader(log.String()))
	if err != nil {
		t.Fatal(err)
	}
	entries := []LogEntry{ackedWrite(50, 1), {At: timeAtMillis(60), Op: OpMarkPhase, Phase: "calm"}, ackedWrite(70, 2), ackedWrite(110, 3)}
	entries = append(append(entries, marked...), failedWrite(300, 4), ackedWrite(900, 5), LogEntry{
		At: timeAtMillis(5000),
		Op: OpReadAll, Found: []int{1, 3, 5},
	})
	phases := AnalyzePhases(entries)
	if len(phases) != 2 || phases[0].Name != "calm" || phases[1].Name != "partition" {
		t.Fatalf("phases %+v", phases)
	}
	calm, partition := phases[0], phases[1]
	if calm.Acknowledged != 2 || calm.LongestGap != 90*time.Millisecond || !slices.Equal(calm.Lost, []int{2}) {
		t.Errorf("calm: %+v", calm)
	}
	if partition.Acknowledged != 1 || partition.Failed != 1 || partition.LongestGap != 700*time.Millisecond || len(partition.Lost) != 0 {
		t.Errorf("partition: %+v", partition)
	}
}
