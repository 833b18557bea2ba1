package cli

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
)

// outdatedAPI fakes a cluster in which deployment db runs an older image than the topology specifies.
type outdatedAPI struct{ emptyAPI }

func (o outdatedAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, body := o.answer(r)
	labels := object{"app": "db", "controller-revision-hash": "db-1"}
	template := object{
		"metadata": object{"labels": object{"app": "db"}}, "spec": object{"containers": []object{{
			"name":  "db",
			"image": "example.com/db:1",
		}}},
	}
	set := object{
		"kind": "StatefulSet", "apiVersion": "apps/v1", "metadata": object{
			"name": "db", "namespace": "db", "uid": "s", "generation": 1, "resourceVersion": "1",
		},
		"spec": object{
			"replicas": 3, "serviceName": "db", "podManagementPolicy": "Parallel", "selector": object{"matchLabels": object{"app": "db"}},
			"template": template, "updateStrategy": object{"rollingUpdate": object{"partition": 3}},
		},
		"status": object{"observedGeneration": 1, "replicas": 3, "readyReplicas": 3, "currentRevision": "db-1", "updateRevision": "db-1"},
	}
	switch {
	case strings.HasSuffix(r.URL.Path, "/configmaps/quorate-db"):
		status, body = 200, object{
			"kind": "ConfigMap", "apiVersion": "v1", "metadata": object{"name": "quorate-db", "namespace": "db", "resourceVersion": "1"},
			"data": object{"inventory.json": "[]", "clusters.json": `{"par1": "uid-of-par1"}`, "database.json": `{"clusterID": "id"}`},
		}
	case strings.HasSuffix(r.URL.Path, "/statefulsets"):
		body["items"] = []object{set}
	case strings.HasSuffix(r.URL.Path, "/statefulsets/db") && r.Method == http.MethodGet:
		status, body = 200, set
	case strings.HasSuffix(r.URL.Path, "/namespaces/db") && r.Method == http.MethodGet:
		status, body = 200, object{"kind": "Namespace", "apiVersion": "v1", "metadata": object{"name": "db", "uid": "n"}}
	case strings.HasSuffix(r.URL.Path, "/pods"):
		owner := object{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db", "uid": "s", "controller": true}
		var pods []object
		for _, name := range []string{"db-0", "db-1", "db-2"} {
			pods = append(pods, object{
				"metadata": object{"name": name, "namespace": "db", "uid": name, "labels": labels, "ownerReferences": []object{owner}},
				"spec":     template["spec"],
				"status":   object{"phase": "Running", "podIP": "10.0.0.1", "conditions": []object{{"type": "Ready", "status": "True"}}},
			})
		}
		body["items"] = pods
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

const storeTopology = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: generic
  base: ./base
  image: example.com/db:2
  survive: {failure: none}
  dns: {zone: db.example.com, authorities: ["127.0.0.1:1"]}
  rollout: {requireBackup: 24h, backupCommand: [./last-backup]}
  regions:
    - {name: paris, clusters: [{name: par1, replicas: 3}]}
`

const storeBase = `apiVersion: v1
kind: Service
metadata: {name: db}
spec: {clusterIP: None, selector: {app: db}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: example.com/db:1}]}
`

// store is a temporary directory with a topology that sets rollout.backupCommand.
type store struct {
	*testing.T
	dir, kubeconfig string
}

func newStore(t *testing.T) store {
	t.Helper()
	s := store{t, t.TempDir(), kubeconfigOf(t, map[string]string{"par1": serverOf(t, outdatedAPI{emptyAPI{"par1", "paris", "v1.35.0"}})})}
	for name, text := range map[string]string{
		"topology.yaml": storeTopology, "base/db.yaml": storeBase, "base/kustomization.yaml": "resources: [db.yaml]\n",
		"settings.yaml": runBackupCommand + ": true\n", "db.drill.yaml": "drill: replica-loss\nlose: par1/db-0\nask: exec:" + s.dir +
			"/last-backup\n",
		"allows.drill.yaml": "drill: replica-loss\nlose: par1/db-0\n" + runBackupCommand + ": true\n",
	} {
		assert.NilError(t, os.MkdirAll(filepath.Dir(filepath.Join(s.dir, name)), 0o700))
		assert.NilError(t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
	}
	subprocess.Program(t, filepath.Join(s.dir, "last-backup"), "touch ran; exit 1")
	return s
}

// calls runs a command line and answers "no" to any prompt. It reports whether the backup command ran.
func (s store) calls(line string) (code int, out, said string, ran bool) {
	s.Helper()
	var printed, told bytes.Buffer
	p := &process{
		in: strings.NewReader("no\n"), inTerminal: true, out: &printed, err: &told, env: func(string) string { return "" }, now: time.Now,
		random: strings.NewReader(strings.Repeat("x", 1<<10)), interrupts: &session.Interrupts{},
	}
	args := strings.Fields(strings.ReplaceAll(line, "DIR", s.dir))
	code = p.run(s.Context(), append(args, "-f", filepath.Join(s.dir, "topology.yaml"), "--kubeconfig", s.kubeconfig, "--state-dir",
		filepath.Join(s.dir, "state")))
	return code, printed.String(), told.String(), os.Remove(filepath.Join(s.dir, "ran")) == nil
}

// Read-only commands, and commands that change something other than the pod template, run no program named in a file.
func TestLookingRunsNothing(t *testing.T) {
	t.Parallel()
	s := newStore(t)
	for line, want := range map[string]int{
		"validate": ExitOK, "render -o DIR/rendered": ExitOK, "plan": ExitOK, "plan -o DIR/db.plan": ExitOK, "plan --read-only": ExitOK,
		"rehearse":  ExitOK,
		"preflight": ExitOK, "scale par1=4 --plan-only": ExitOK, "drill run DIR/db.drill.yaml --dry-run": ExitUnsafe, "status": ExitOK,
		"region evacuate paris --dry-run": ExitUnsafe, "region evacuate paris": ExitUnsafe, "release par1": ExitAborted,
		"destroy": ExitAborted,
	} {
		code, out, said, ran := s.calls(line)
		if code != want || ran {
			t.Errorf("%s: exit %d, want %d; the program ran: %t\n%s%s", line, code, want, ran, out, said)
		}
	}
}

// A plan built without the backup command notes that, and is not refused. The command runs for a real run, or if the flag or environment
// variable allows it. No file can allow it.
func TestWhoAllowsPrograms(t *testing.T) {
	s := newStore(t)
	_, out, _, _ := s.calls("plan --output json")
	plan, err := planner.Decode([]byte(out))
	assert.NilError(t, err)
	assert.DeepEqual(t, plan.Unasked, []string{"rollout.backupCommand"})
	code, _, said, _ := s.calls("plan -o DIR/db.plan")
	assert.Equal(t, code, ExitOK, said)
	const allowed = "QUORATE_RUN_BACKUP_COMMAND=true "
	for _, test := range []struct {
		line string
		code int
		ran  bool
	}{
		{"plan --run-backup-command", ExitUnsafe, true}, // the program fails
		{allowed + "plan", ExitUnsafe, true},
		{"plan --config DIR/settings.yaml", ExitInvalid, false},
		{"QUORATE_CONFIG=DIR/settings.yaml plan", ExitInvalid, false},
		{"drill run DIR/allows.drill.yaml --dry-run", ExitInvalid, false},
		{"drill run DIR/db.drill.yaml --dry-run --run-backup-command", ExitUnsafe, true},
		{"drill run DIR/db.drill.yaml", ExitUnsafe, true},
		{allowed + "scale par1=4 --plan-only", ExitUnsafe, true},
		{"scale par1=4", ExitUnsafe, true},
		{"apply", ExitUnsafe, true},
		{"apply DIR/db.plan", ExitUnsafe, true},
	} {
		t.Run(test.line, func(t *testing.T) {
			line := test.line
			if variable, command, set := strings.Cut(line, " "); set && strings.Contains(variable, "=") {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv(name, strings.ReplaceAll(value, "DIR", s.dir))
				line = command
			}
			code, out, said, ran := s.calls(line)
			if code != test.code || ran != test.ran {
				t.Errorf("exit %d, want %d; the program ran: %t\n%s%s", code, test.code, ran, out, said)
			}
		})
	}
}
