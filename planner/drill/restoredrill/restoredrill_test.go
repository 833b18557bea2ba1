package restoredrill

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/drill"
)

func TestVerdicts(t *testing.T) {
	t.Parallel()
	behind := func(lag archive.Lag) *archive.Report { return &archive.Report{Lag: &lag} }
	idle, earlier := behind(archive.Lag{}), archive.Point{Request: &archive.Source{Time: time.Unix(1, 0)}}
	latest, unknown := archive.Point{}, CodeRecoveryPointUnknown
	skipping := func(p archive.Point, code string) archive.Point {
		p.Skipped = []archive.SkippedBackup{{Backup: "later", Code: code}}
		return p
	}
	for name, c := range map[string]struct {
		restored archive.Point
		minutes  time.Duration
		primary  *archive.Report
		want     drill.Verdict
		codes    string
	}{
		"idle for years":       {archive.Point{Time: time.Unix(1, 0)}, 1, idle, drill.Passed, ""},
		"within the objective": {latest, 1, behind(archive.Lag{Seconds: 309}), drill.Passed, ""},
		"too far behind":       {latest, 1, behind(archive.Lag{Seconds: 311}), drill.Failed, CodeRecoveryPoint},
		"too slow":             {latest, 11, idle, drill.Failed, CodeRecoveryTime},
		"archived meanwhile":   {latest, 1, behind(archive.Lag{Seconds: 80, ArchivedSecondsAgo: 64}), drill.Passed, ""},
		"archived, but absent": {latest, 1, behind(archive.Lag{Seconds: 99, ArchivedSecondsAgo: 90}), drill.Failed, CodeWALMissing},
		"before the pod ran":   {latest, 1, behind(archive.Lag{Seconds: 99, ArchivedSecondsAgo: 70}), drill.Failed, CodeWALMissing},
		"only a bound":         {latest, 1, behind(archive.Lag{Seconds: 1e5, UpperBound: true}), drill.Inconclusive, unknown},
		"a new primary":        {latest, 9, behind(archive.Lag{Seconds: 400, PromotedSecondsAgo: 390}), drill.Inconclusive, unknown},
		"behind before that":   {latest, 9, behind(archive.Lag{Seconds: 1e5, PromotedSecondsAgo: 390}), drill.Failed, CodeRecoveryPoint},
		"a gap":                {archive.Point{StoppedAtGap: true}, 1, idle, drill.Failed, CodeWALMissing},
		"a damaged backup":     {skipping(latest, "damaged-pages"), 1, idle, drill.Failed, "damaged-pages"},
		"damaged in the past":  {skipping(earlier, "damaged-pages"), 1, idle, drill.Passed, ""},
		"an unreadable backup": {skipping(earlier, "unreadable-backup"), 1, idle, drill.Failed, "unreadable-backup"},
		"failing":              {latest, 1, &archive.Report{Failing: true, Lag: idle.Lag}, drill.Failed, CodeArchivingFails},
		"no Secret":            {latest, 1, &archive.Report{Problem: "no Secret", Lag: idle.Lag}, drill.Failed, CodeArchivingFails},
		"no primary":           {latest, 1, nil, drill.Inconclusive, unknown},
		"earlier scripts":      {latest, 1, &archive.Report{}, drill.Inconclusive, unknown},
		"no primary, too slow": {latest, 11, nil, drill.Failed, unknown + " " + CodeRecoveryTime},
		"an earlier time":      {earlier, 1, idle, drill.Passed, ""},
		"earlier, no primary":  {earlier, 1, nil, drill.Inconclusive, unknown},
		"earlier, and behind":  {earlier, 1, behind(archive.Lag{Seconds: 311}), drill.Failed, CodeRecoveryPoint},
	} {
		r := Result{
			Objectives: Objectives{RecoveryTime: 10 * time.Minute, RecoveryPoint: DefaultRecoveryPoint}, Restored: &c.restored,
			RecoveryTime: c.minutes * time.Minute, PodStarted: 10 * time.Second,
		}
		r.AddEvent(time.Unix(1e9, 0), "started")
		r.CompareWithLive(Comparison{c.primary, errors.New("unreachable"), 10 * time.Second, r.RecoveryTime + 15*time.Second})
		r.Judge()
		assert.Check(t, r.Verdict == c.want && strings.Join(r.Record().Problems, " ") == c.codes, "%s: %s %v", name, r.Verdict, r.Problems)
		assert.Check(t, (r.RecoveryPoint != nil) == !strings.Contains(c.codes, unknown), name)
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
