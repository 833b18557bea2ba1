package disruption

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions/lifecycle"
)

func everyCombination() (out []Facts) {
	for stage := lifecycle.Unknown; stage <= lifecycle.CannotServe; stage++ {
		for bits := range 1 << 9 {
			has := func(n int) bool { return bits>>n&1 == 1 }
			out = append(out, Facts{stage, has(0), has(1), has(2), has(3), has(4), has(5), has(6), has(7), has(8)})
		}
	}
	return out
}

// The expected answers are stated by check, without classes.
func TestSkippedChecksForEveryCombination(t *testing.T) {
	t.Parallel()
	classes := map[Class]bool{}
	for _, f := range everyCombination() {
		reader := f.ReadReplica
		recovers := f.Recovers || reader && (f.Sick || f.Down)
		installs := !reader && !recovers &&
			(f.Stage == lifecycle.CannotServe || f.Stage == lifecycle.MayServe && (f.Harmless || f.AcceptsOutage))
		usual := !reader && !recovers && !installs && !f.Sick
		outage, down := usual && f.Planned, usual && !f.Planned && f.Down
		repairs := recovers || !reader && !installs && (f.Sick || f.Down)
		for check, want := range map[Check]bool{
			Quorum: reader, Health: reader, LastCopy: reader, RemovalDryRun: reader, NeededReplica: reader || outage,
			Backup: installs || repairs, Slots: installs || repairs || reader,
			AwaitControllers: installs, KeepVolumes: installs, BlockEvictions: installs || reader, MoveLeader: installs || reader,
			AwaitReplicas:     !usual || down && f.OthersStayDown,
			AwaitHealth:       !usual || f.Down || outage && f.PartlyDown && f.AcceptsOutage,
			AwaitTolerance:    !usual || f.Down,
			AwaitNodes:        installs || recovers || down,
			AwaitReachability: installs || recovers || reader,
			AwaitApproval:     recovers || outage,
			"another":         false,
		} {
			assert.Check(t, f.Class().Skips(check) == want, "%s: %+v", check, f)
		}
		assert.Check(t, f.Class().IsRepair() == repairs, "%+v", f)
		classes[f.Class()] = true
	}
	assert.Equal(t, len(classes), len(skipped))
}

func TestMissingFactsSkipNothing(t *testing.T) {
	t.Parallel()
	assert.Equal(t, Facts{}.Class(), Normal)
	assert.Equal(t, Facts{Stage: lifecycle.MayServe}.Class(), Normal)
	assert.Equal(t, len(skipped[Normal]), 0)
}
