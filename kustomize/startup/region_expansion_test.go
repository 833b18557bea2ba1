package startup_test

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize/startup"
)

func mustComputeChange(t *testing.T, words, variables map[string]any) startup.ContainerChange {
	t.Helper()
	pods, err := startup.ParsePodTemplate(map[string]any{"spec": map[string]any{"containers": []any{newTestContainer(words,
		variables)}}}, "db", "bank", "local")
	assert.NilError(t, err)
	start, found := pods.FindInvocation()
	assert.Assert(t, found, words)
	return pods.ChangeForRegionExpansion(start)
}

func shellCommand(script string) map[string]any {
	return map[string]any{"command": []any{"sh", "-ec", script}}
}

const expansionFlags = "--advertise-addr=$(QUORATE_HOST) --join=$(QUORATE_JOIN) --locality=$(QUORATE_LOCALITY)"

// Flags are removed with their values, and all other bytes are preserved.
func TestExpansionRewritesScripts(t *testing.T) {
	for script, want := range map[string]string{
		"exec cockroach start --join a,b --cache=1  --advertise-host $(hostname -f) # why": "exec cockroach start --cache=1  " +
			strings.ReplaceAll(expansionFlags, " ", "  ") + " # why",
		`cockroach start "--join=a b" '--locality' "region=ä" --cluster-name='--join' &`: "cockroach start " +
			"--cluster-name='--join' " + expansionFlags + " &",
		"echo 'é'\ncockroach start \\\n  --join=a \\\n  --cache 1\necho end\n": "echo 'é'\ncockroach start \\\n  --cache 1 \\\n  " +
			strings.ReplaceAll(expansionFlags, " ", " \\\n  ") + "\necho end\n",
		"cockroach start --join=$$(cat /peers) --advertise-host=$(POD).db --pid=$$$$": "cockroach start --pid=$$$$ " + expansionFlags,
		"cockroach start 2>&1 --join a | tee log": "cockroach start 2>&1  " + expansionFlags +
			" | tee log",
		"P='a b'; cockroach start --join=$P --cache=1": "P='a b'; cockroach start --cache=1 " +
			expansionFlags,
		"mkdir -p /run/etcd; etcd --version; if [ -e /d ]; then exec etcd -name $(POD) --data-dir /d; fi\n" +
			"etcd --initial-cluster $(peers) --data-dir=/d --initial-cluster-token t": "mkdir -p /run/etcd; etcd --version; " +
			"if [ -e /d ]; then exec etcd --data-dir /d; fi\netcd --data-dir=/d --initial-cluster-token t",
	} {
		change := mustComputeChange(t, shellCommand(script), nil)
		assert.Check(t, len(change.Problems)+len(change.Doubts) == 0, "%s: %q %q", script, change.Problems, change.Doubts)
		assert.DeepEqual(t, change.Command, []string{"sh", "-ec", want})
	}
}

func TestExpansionRewritesArgsAndEnv(t *testing.T) {
	change := mustComputeChange(t, map[string]any{"command": []any{"cockroach", "start", "--join"}, "args": []any{"a", "--cache", "1"}},
		nil)
	assert.DeepEqual(t, change.Command, []string{"cockroach", "start"})
	assert.DeepEqual(t, change.Args, strings.Fields("--cache 1 "+expansionFlags))

	change = mustComputeChange(t, map[string]any{"command": []any{"etcd"}, "args": []any{"--name=$(POD)"}},
		map[string]any{"ETCD_DATA_DIR": "/d"})
	assert.Assert(t, change.Command == nil && change.Args != nil && len(change.Args) == 0, "%#v", change)
	assert.Equal(t, len(change.Added), 2)

	// etcd exits if its heartbeat is more than a fifth of its election timeout.
	change = mustComputeChange(t, nil, map[string]any{
		"ETCD_INITIAL_ADVERTISE_PEER_URLS": "a", "ETCD_DATA_DIR": "/d",
		"ETCD_ELECTION_TIMEOUT": "1000",
	})
	assert.DeepEqual(t, change.Removed, []string{"ETCD_INITIAL_ADVERTISE_PEER_URLS"})
	assert.Assert(t, change.Added == nil && change.Problems == nil && len(change.Doubts) == 1, "%#v", change)
}

func TestExpansionReportsUnsupportedScripts(t *testing.T) {
	for script, wantText := range map[string]string{
		"FLAGS='--name a --data-dir /d'; etcd --log-level=info $FLAGS":                "--name",
		"export ETCD_INITIAL_CLUSTER=a; etcd --data-dir /d":                           "ETCD_INITIAL_CLUSTER",
		"ETCD_INITIAL_CLUSTER_STATE=new etcd --data-dir /d":                           "ETCD_INITIAL_CLUSTER_STATE",
		"etcd --log-level=info":                                                       "--data-dir",
		"etcd --data-dir /d/${ETCD_NAME}":                                             "ETCD_NAME",
		"for i in 0 1 2; do until ping db-$i.db; do :; done; done; etcd --data-dir d": "ping",
		"etcd --data-dir /d; fi":                                                      "script",
	} {
		problems := mustComputeChange(t, shellCommand(script), map[string]any{"ETCD_NAME": "$(POD)"}).Problems
		assert.Check(t, len(problems) == 1 && strings.Contains(problems[0], wantText), "%s: %q", script, problems)
	}
	change := mustComputeChange(t, shellCommand(`until nslookup $(POD).db; do :; done; etcd --data-dir /d "$EXTRA"`), nil)
	assert.Assert(t, change.Problems == nil && len(change.Doubts) == 1, "%#v", change)
}

func TestBlockingFlagsAreFoundInEveryCall(t *testing.T) {
	words := shellCommand("test -e /d && exec etcd --data-dir /d; exec etcd --data-dir /d --initial-cluster a")
	pods, err := startup.ParsePodTemplate(map[string]any{"spec": map[string]any{"containers": []any{newTestContainer(words, nil)}}},
		"db", "bank", "local")
	assert.NilError(t, err)
	start, _ := pods.FindInvocation()
	assert.DeepEqual(t, start.FlagsBlockingExpansion(), []string{"--initial-cluster"})
}
