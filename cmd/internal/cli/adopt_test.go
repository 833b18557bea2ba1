package cli

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/session"
)

// readerAPI fakes a cluster with a running StatefulSet, for a user with read-only permissions.
type readerAPI struct {
	emptyAPI
	writes *atomic.Int32
}

func (a readerAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, body := a.answer(r)
	labels := object{"app": "shop"}
	template := object{"metadata": object{"labels": labels}, "spec": object{"containers": []object{{"name": "db", "image": "shop:1"}}}}
	meta := object{"name": "shop", "namespace": "default", "uid": "s", "generation": 1}
	set := object{
		"kind": "StatefulSet", "apiVersion": "apps/v1", "metadata": meta,
		"spec": object{"replicas": 1, "serviceName": "shop", "selector": object{"matchLabels": labels}, "template": template},
		"status": object{
			"observedGeneration": 1, "replicas": 1, "readyReplicas": 1, "currentRevision": "shop-1", "updateRevision": "shop-1",
		},
	}
	service := object{
		"kind": "Service", "apiVersion": "v1", "metadata": object{"name": "shop", "namespace": "default", "uid": "v"},
		"spec": object{"clusterIP": "None", "selector": labels, "ports": []object{{"name": "db", "port": 5432}}},
	}
	switch dryRun, path := r.URL.Query().Get("dryRun") != "", r.URL.Path; {
	case strings.HasSuffix(path, "selfsubjectrulesreviews"):
		reads := object{"verbs": []string{"get", "list", "watch"}, "apiGroups": []string{"*"}, "resources": []string{"*"}}
		body["status"] = object{"resourceRules": []object{reads}, "nonResourceRules": []object{}, "incomplete": false}
	case strings.HasSuffix(path, "selfsubjectaccessreviews"):
		body["status"] = object{"allowed": false}
	case r.Method != http.MethodGet && !dryRun:
		a.writes.Add(1)
	case r.Method == http.MethodGet && strings.HasSuffix(path, "/namespaces/default"):
		status, body = 200, object{"kind": "Namespace", "apiVersion": "v1", "metadata": object{"name": "default", "uid": "n"}}
	case r.Method == http.MethodGet && strings.HasSuffix(path, "/statefulsets"):
		body["items"] = []object{set}
	case r.Method == http.MethodGet && strings.HasSuffix(path, "/statefulsets/shop"):
		status, body = 200, set
	case r.Method == http.MethodGet && strings.HasSuffix(path, "/services"):
		body["items"] = []object{service}
	case r.Method == http.MethodGet && strings.HasSuffix(path, "/services/shop"):
		status, body = 200, service
	case r.Method == http.MethodGet && strings.HasSuffix(path, "/pods"):
		owner := object{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "shop", "uid": "s", "controller": true}
		body["items"] = []object{{
			"metadata": object{
				"name": "shop-0", "namespace": "default", "uid": "p", "ownerReferences": []object{owner},
				"labels": object{"app": "shop", "controller-revision-hash": "shop-1"},
			},
			"spec":   object{"nodeName": "n-a", "containers": []object{{"name": "db", "image": "shop:1"}}},
			"status": object{"phase": "Running", "conditions": []object{{"type": "Ready", "status": "True"}}},
		}}
	}
	writeJSON(w, status, body)
}

// Permissions are checked before the first write, so that adoption cannot stop partway.
func TestAdoptWithoutRights(t *testing.T) {
	t.Parallel()
	writes := &atomic.Int32{}
	kubeconfig := kubeconfigOf(t, map[string]string{"par1": serverOf(t, readerAPI{emptyAPI{"par1", "paris", "v1.35.0"}, writes})})
	dir := filepath.Join(t.TempDir(), "shop")
	var out, said bytes.Buffer
	p := &process{
		in: strings.NewReader(""), out: &out, err: &said, env: func(string) string { return "" }, now: time.Now,
		random: strings.NewReader(strings.Repeat("x", 1<<10)), interrupts: &session.Interrupts{},
	}
	code := p.run(t.Context(), []string{
		"adopt", "--cluster", "par1=par1@paris", "--zone", "shop.db.example.com", "--authority", "127.0.0.1:1", "-o", dir, "--auto-approve",
		"--kubeconfig", kubeconfig, "--state-dir", t.TempDir(),
	})
	assert.Equal(t, code, ExitUnsafe, "%s%s", &out, &said)
	assert.Assert(t, strings.Contains(said.String(), "missing permissions"), "%s", &said)
	assert.Assert(t, strings.Contains(said.String(), filepath.Join(dir, "topology.yaml")+" has already been written"), "%s", &said)
	assert.Equal(t, writes.Load(), int32(0), "something was written in the cluster")
	_, err := os.Stat(filepath.Join(dir, "topology.yaml"))
	assert.NilError(t, err)
}
