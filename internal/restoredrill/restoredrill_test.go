package restoredrill

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/archive"
	"quorate.dev/quorate/planner/drill"
)

func TestVerdicts(t *testing.T) {
	t.Parallel()
	behind := func(lag archive.Lag) *archive.Report { return &archive.Report{Lag: &lag} }
	idle, earlier := behind(archive.Lag{}), archive.Point{Request: &archive.Source{Time: time.Unix(1, 0)}}
	for name, c := range map[string]struct {
		restored archive.Point
		minutes  time.Duration
		primary  *archive.Report
		want     drill.Verdict
		codes    string
	}{
		"idle for years":           {archive.Point{Time: time.Unix(1, 0)}, 1, idle, drill.Passed, ""},
		"within the objective":     {archive.Point{}, 1, behind(archive.Lag{Seconds: 299}), drill.Passed, ""},
		"too far behind":           {archive.Point{}, 1, behind(archive.Lag{Seconds: 301}), drill.Failed, CodeRecoveryPoint},
		"too slow":                 {archive.Point{}, 11, idle, drill.Failed, CodeRecoveryTime},
		"archived meanwhile":       {archive.Point{}, 1, behind(archive.Lag{Seconds: 50, ArchivedSecondsAgo: 30}), drill.Passed, ""},
		"archived, but absent":     {archive.Point{}, 1, behind(archive.Lag{Seconds: 99, ArchivedSecondsAgo: 90}), drill.Failed, CodeWALMissing},
		"a gap":                    {archive.Point{StoppedAtGap: true}, 1, idle, drill.Failed, CodeWALMissing},
		"failing":                  {archive.Point{}, 1, &archive.Report{Failing: true, Lag: idle.Lag}, drill.Failed, CodeArchivingFails},
		"no primary":               {archive.Point{}, 1, nil, drill.Inconclusive, CodeRecoveryPointUnknown},
		"earlier scripts":          {archive.Point{}, 1, &archive.Report{}, drill.Inconclusive, CodeRecoveryPointUnknown},
		"no primary, and too slow": {archive.Point{}, 11, nil, drill.Failed, CodeRecoveryPointUnknown + " " + CodeRecoveryTime},
		"an earlier time":          {earlier, 1, &archive.Report{}, drill.Passed, ""},
		"an earlier time, failing": {earlier, 1, &archive.Report{Problem: "no Secret"}, drill.Failed, CodeArchivingFails},
	} {
		r := Result{
			Objectives: Objectives{RecoveryTime: 10 * time.Minute, RecoveryPoint: DefaultRecoveryPoint}, Restored: &c.restored,
			RecoveryTime: c.minutes * time.Minute,
		}
		r.AddEvent(time.Unix(1e9, 0), "started")
		r.CompareWithLive(c.primary, errors.New("unreachable"))
		r.Judge()
		assert.Check(t, r.Verdict == c.want && strings.Join(r.Record().Problems, " ") == c.codes, "%s: %s %v", name, r.Verdict, r.Problems)
		assert.Check(t, (r.RecoveryPoint != nil) == (c.primary != nil && c.primary.Lag != nil), name)
	}
}

func TestAbortDoesNotHideAFailure(t *testing.T) {
	t.Parallel()
	for codes, want := range map[string]drill.Verdict{
		CodeAborted: drill.Aborted, "damaged-pages " + CodeAborted: drill.Failed, CodeAborted + " damaged-pages": drill.Failed,
	} {
		r := Result{Timeline: []Event{{}}}
		for code := range strings.FieldsSeq(codes) {
			r.AddProblem(code, "a cause")
		}
		r.Judge()
		assert.Equal(t, r.Verdict, want, codes)
	}
}
