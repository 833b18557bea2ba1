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

// outdatedImageAPIServer fakes a cluster in which deployment db runs an older image than the topology specifies.
type outdatedImageAPIServer struct{ emptyAPIServer }

func (o outdatedImageAPIServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, body := o.responseFor(r)
	labels := jsonObject{"app": "db", "controller-revision-hash": "db-1"}
	template := jsonObject{
		"metadata": jsonObject{"labels": jsonObject{"app": "db"}}, "spec": jsonObject{"containers": []jsonObject{{
			"name":  "db",
			"image": "example.com/db:1",
		}}},
	}
	sts := jsonObject{
		"kind": "StatefulSet", "apiVersion": "apps/v1", "metadata": jsonObject{
			"name": "db", "namespace": "db", "uid": "s", "generation": 1, "resourceVersion": "1",
		},
		"spec": jsonObject{
			"replicas": 3, "serviceName": "db", "podManagementPolicy": "Parallel",
			"selector": jsonObject{"matchLabels": jsonObject{"app": "db"}},
			"template": template, "updateStrategy": jsonObject{"rollingUpdate": jsonObject{"partition": 3}},
		},
		"status": jsonObject{
			"observedGeneration": 1, "replicas": 3, "readyReplicas": 3, "currentRevision": "db-1",
			"updateRevision": "db-1",
		},
	}
	switch {
	case strings.HasSuffix(r.URL.Path, "/configmaps/quorate-db"):
		status, body = 200, jsonObject{
			"kind": "ConfigMap", "apiVersion": "v1", "metadata": jsonObject{
				"name": "quorate-db", "namespace": "db",
				"resourceVersion": "1",
			},
			"data": jsonObject{"inventory.json": "[]", "clusters.json": `{"par1": "uid-of-par1"}`, "database.json": `{"clusterID": "id"}`},
		}
	case strings.HasSuffix(r.URL.Path, "/statefulsets"):
		body["items"] = []jsonObject{sts}
	case strings.HasSuffix(r.URL.Path, "/statefulsets/db") && r.Method == http.MethodGet:
		status, body = 200, sts
	case strings.HasSuffix(r.URL.Path, "/namespaces/db") && r.Method == http.MethodGet:
		status, body = 200, jsonObject{"kind": "Namespace", "apiVersion": "v1", "metadata": jsonObject{"name": "db", "uid": "n"}}
	case strings.HasSuffix(r.URL.Path, "/pods"):
		owner := jsonObject{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db", "uid": "s", "controller": true}
		var pods []jsonObject
		for _, name := range []string{"db-0", "db-1", "db-2"} {
			pods = append(pods, jsonObject{
				"metadata": jsonObject{
					"name": name, "namespace": "db", "uid": name, "labels": labels,
					"ownerReferences": []jsonObject{owner},
				},
				"spec": template["spec"],
				"status": jsonObject{"phase": "Running", "podIP": "10.0.0.1", "conditions": []jsonObject{{
					"type":   "Ready",
					"status": "True",
				}}},
			})
		}
		body["items"] = pods
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

const backupCommandTopology = `apiVersion: quorate.dev/v1alpha1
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

const backupCommandBase = `apiVersion: v1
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

// backupCommandFixture is a temporary directory with a topology that sets rollout.backupCommand.
type backupCommandFixture struct {
	*testing.T
	dir, kubeconfig string
}

func newBackupCommandFixture(t *testing.T) backupCommandFixture {
	t.Helper()
	s := backupCommandFixture{t, t.TempDir(), writeKubeconfig(t, map[string]string{"par1": startAPIServer(t,
		outdatedImageAPIServer{emptyAPIServer{"par1", "paris", "v1.35.0"}})})}
	for name, text := range map[string]string{
		"topology.yaml": backupCommandTopology, "base/db.yaml": backupCommandBase, "base/kustomization.yaml": "resources: [db.yaml]\n",
		"settings.yaml": flagRunBackupCommand + ": true\n", "db.drill.yaml": "drill: replica-loss\nlose: par1/db-0\nask: exec:" + s.dir +
			"/last-backup\n",
		"allows.drill.yaml": "drill: replica-loss\nlose: par1/db-0\n" + flagRunBackupCommand + ": true\n",
	} {
		assert.NilError(t, os.MkdirAll(filepath.Dir(filepath.Join(s.dir, name)), 0o700))
		assert.NilError(t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
	}
	subprocess.WriteShellScript(t, filepath.Join(s.dir, "last-backup"), "touch ran; exit 1")
	return s
}

// runQuorate runs a command line and answers "no" to any prompt. It reports whether the backup command ran.
func (s backupCommandFixture) runQuorate(line string) (code int, out, stderr string, ran bool) {
	s.Helper()
	var printed, errOut bytes.Buffer
	p := &process{
		in: strings.NewReader("no\n"), inTerminal: true, out: &printed, err: &errOut, env: func(string) string { return "" }, now: time.Now,
		random: strings.NewReader(strings.Repeat("x", 1<<10)), interrupts: &session.InterruptDispatcher{},
	}
	args := strings.Fields(strings.ReplaceAll(line, "DIR", s.dir))
	code = p.runCommandLine(s.Context(), append(args, "-f", filepath.Join(s.dir, "topology.yaml"), "--kubeconfig", s.kubeconfig,
		"--state-dir",
		filepath.Join(s.dir, "state")))
	return code, printed.String(), errOut.String(), os.Remove(filepath.Join(s.dir, "ran")) == nil
}

// Read-only commands, and commands that change something other than the pod template, run no program named in a file.
func TestNonUpdateCommandsRunNoExternalProgram(t *testing.T) {
	t.Parallel()
	s := newBackupCommandFixture(t)
	for line, want := range map[string]int{
		"validate": ExitOK, "render -o DIR/rendered": ExitOK, "plan": ExitOK, "plan -o DIR/db.plan": ExitOK, "plan --read-only": ExitOK,
		"rehearse":  ExitOK,
		"preflight": ExitOK, "scale par1=4 --plan-only": ExitOK, "drill run DIR/db.drill.yaml --dry-run": ExitUnsafe,
		"region evacuate paris --dry-run": ExitUnsafe, "region evacuate paris": ExitUnsafe, "release par1": ExitAborted,
		"destroy": ExitAborted, "status --timeout=1m": ExitOK,
	} {
		code, out, stderr, ran := s.runQuorate(line)
		if code != want || ran {
			t.Errorf("%s: exit %d, want %d; the program ran: %t\n%s%s", line, code, want, ran, out, stderr)
		}
	}
}

// A plan built without the backup command notes that, and is not refused. The command runs for a real run, or if the flag or environment
// variable allows it. No file can allow it.
func TestBackupCommandRunsOnlyWhenAllowed(t *testing.T) {
	s := newBackupCommandFixture(t)
	_, out, _, _ := s.runQuorate("plan --output json")
	plan, err := planner.Decode([]byte(out))
	assert.NilError(t, err)
	assert.DeepEqual(t, plan.SkippedFields, []string{"rollout.backupCommand"})
	code, _, stderr, _ := s.runQuorate("plan -o DIR/db.plan")
	assert.Equal(t, code, ExitOK, stderr)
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
			if variable, command, ok := strings.Cut(line, " "); ok && strings.Contains(variable, "=") {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv(name, strings.ReplaceAll(value, "DIR", s.dir))
				line = command
			}
			code, out, stderr, ran := s.runQuorate(line)
			if code != test.code || ran != test.ran {
				t.Errorf("exit %d, want %d; the program ran: %t\n%s%s", code, test.code, ran, out, stderr)
			}
		})
	}
}
