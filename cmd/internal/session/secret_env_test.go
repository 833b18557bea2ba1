package session

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Read-only commands only print the name of the program.
func TestBackupCommandRunsOnlyWhenAllowed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	subprocess.WriteShellScript(t, filepath.Join(dir, "last"), "echo 1772420400")
	w := &Clusters{Deployment: &Deployment{File: filepath.Join(dir, "topology.yaml"), Topology: &regions.Topology{}}}
	w.Topology.Spec.Rollout.BackupCommand = []string{"./last"}
	w.PartialInput.Backup = w.findLatestBackup(t.Context(), planner.Input{})
	assert.DeepEqual(t, w.PartialInput.Backup, planner.Backup{SkippedCommand: []string{"./last"}})
	w.PartialInput.Backup = planner.Backup{}
	w.AllowPrograms = true
	w.PartialInput.Backup = w.findLatestBackup(t.Context(), planner.Input{})
	assert.DeepEqual(t, w.PartialInput.Backup, planner.Backup{WasQueried: true, Finished: time.Unix(1772420400, 0)})
}

// External programs inherit the environment, such as cloud credentials, without quorate's own secrets. Only the notification command
// receives the webhook URL.
func TestExternalProgramsReceiveNoSecrets(t *testing.T) {
	dir := t.TempDir()
	subprocess.WriteShellScript(t, filepath.Join(dir, "notes"),
		`echo "$AWS_SECRET_ACCESS_KEY,$QUORATE_NOTIFY_URL,$QUORATE_TSIG_KEY,$ZONE_KEY,$READER_KEY,$PWD" > `+dir+"/noted; date +%s")
	for _, name := range []string{"AWS_SECRET_ACCESS_KEY", "QUORATE_NOTIFY_URL", "QUORATE_TSIG_KEY", "ZONE_KEY", "READER_KEY"} {
		t.Setenv(name, name)
	}
	topology := &regions.Topology{}
	topology.Spec.DNS.Publish = []regions.Publisher{
		{}, {RFC2136: &regions.RFC2136Publisher{KeyEnv: "ZONE_KEY", TransferKeyEnv: "READER_KEY"}},
	}
	w := &Clusters{Deployment: &Deployment{File: filepath.Join(dir, "topology.yaml"), Topology: topology}}
	here, err := os.Getwd()
	assert.NilError(t, err)
	recordedEnv := func() string {
		text, err := os.ReadFile(filepath.Join(dir, "noted"))
		assert.NilError(t, err)
		return strings.TrimSpace(string(text))
	}

	_, err = w.runBackupCommand(t.Context(), []string{"./notes"})
	assert.NilError(t, err)
	assert.Equal(t, recordedEnv(), "AWS_SECRET_ACCESS_KEY,,,,,"+dir)

	probes, err := w.DrillDatabase().ProbesForAddress(nil, "exec:"+dir+"/notes", time.Minute)
	assert.NilError(t, err)
	assert.NilError(t, probes[0].Check(t.Context(), 0))
	assert.Equal(t, recordedEnv(), "AWS_SECRET_ACCESS_KEY,,,,,"+here)

	s := &Session{Narration: io.Discard, Now: time.Now, Notify: NotifyConfig{Command: filepath.Join(dir, "notes")}}
	s.newNotifier("bank", "run", tsigKeyEnvVars(topology)...).reportOutcome(nil)
	assert.Equal(t, recordedEnv(), "AWS_SECRET_ACCESS_KEY,QUORATE_NOTIFY_URL,,,,"+here)
}
