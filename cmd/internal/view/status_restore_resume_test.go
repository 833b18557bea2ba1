package view

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestInterruptedUndoIsResumedWithUndo(t *testing.T) {
	t.Parallel()
	record := &regions.RestoreRecord{Phase: regions.RestoreDone, Undone: true, Run: "undo"}
	s := &Status{topology: &regions.Topology{}}
	s.Restore = newRestoreStatus([]regions.ClusterState{{Stored: regions.StateConfigMap{Restore: record}}})
	for id, want := range map[string]string{"undo": "quorate backup restore --undo", "later-restore": "quorate backup restore FILE"} {
		var run regions.KnownRun
		run.ID, run.Command = id, "quorate backup restore"
		assert.Equal(t, s.adjustResumeCommand(s.resumeCommand(run), run, nil), want)
	}
}
