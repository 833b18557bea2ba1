package rollout

import (
	"strings"
	"testing"

	"quorate.dev/quorate/planner/database/dboutput"
)

// CockroachDB's last lines only say that a command failed, and etcdctl prints JSON logs before its error.
func TestCommandFailureIncludesCause(t *testing.T) {
	for cause, stderr := range map[string]string{
		"not enough nodes": "ranges blocking decommission detected\nn3 has 65 replicas blocked with error: \"not enough nodes\"\n\n" +
			"ERROR: Cannot decommission nodes.\nFailed running \"node decommission\"\n",
		"too many learner members": "{\"level\":\"warn\"}\nError: etcdserver: too many learner members in cluster\n",
	} {
		got := describeCommandFailure(dboutput.Output{Stdout: "id,is_live\n3,true\n", Stderr: stderr, ExitCode: 1})
		if !strings.Contains(got, cause) || strings.ContainsAny(got, "{\n") {
			t.Errorf("got %q", got)
		}
	}
}
