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

// readOnlyAPIServer fakes a cluster with a running StatefulSet, for a user with read-only permissions.
type readOnlyAPIServer struct {
	emptyAPIServer
	writes *atomic.Int32
}

func (a readOnlyAPIServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, body := a.responseFor(r)
	labels := jsonObject{"app": "shop"}
	template := jsonObject{"metadata": jsonObject{"labels": labels}, "spec": jsonObject{"containers": []jsonObject{{
		"name":  "db",
		"image": "shop:1",
	}}}}
	meta := jsonObject{"name": "shop", "namespace": "default", "uid": "s", "generation": 1}
	sts := jsonObject{
		"kind": "StatefulSet", "apiVersion": "apps/v1", "metadata": meta,
		"spec": jsonObject{"replicas": 1, "serviceName": "shop", "selector": jsonObject{"matchLabels": labels}, "template": template},
		"status": jsonObject{
			"observedGeneration": 1, "replicas": 1, "readyReplicas": 1, "currentRevision": "shop-1", "updateRevision": "shop-1",
		},
	}
	service := jsonObject{
		"kind": "Service", "apiVersion": "v1", "metadata": jsonObject{"name": "shop", "namespace": "default", "uid": "v"},
		"spec": jsonObject{"clusterIP": "None", "selector": labels, "ports": []jsonObject{{"name": "db", "port": 5432}}},
	}
	switch dryRun, path := r.URL.Query().Get("dryRun") != "", r.URL.Path; {
	case strings.HasSuffix(path, "selfsubjectrulesreviews"):
		reads := jsonObject{"verbs": []string{"get", "list", "watch"}, "apiGroups": []string{"*"}, "resources": []string{"*"}}
		body["status"] = jsonObject{"resourceRules": []jsonObject{reads}, "nonResourceRules": []jsonObject{}, "incomplete": false}
	case strings.HasSuffix(path, "selfsubjectaccessreviews"):
		body["status"] = jsonObject{"allowed": false}
	case r.Method != http.MethodGet && !dryRun:
		a.writes.Add(1)
	case r.Method == http.MethodGet && strings.HasSuffix(path, "/namespaces/default"):
		status, body = 200, jsonObject{"kind": "Namespace", "apiVersion": "v1", "metadata": jsonObject{"name": "default", "uid": "n"}}
	case r.Method == http.MethodGet && strings.HasSuffix(path, "/statefulsets"):
		body["items"] = []jsonObject{sts}
	case r.Method == http.MethodGet && strings.HasSuffix(path, "/statefulsets/shop"):
		status, body = 200, sts
	case r.Method == http.MethodGet && strings.HasSuffix(path, "/services"):
		body["items"] = []jsonObject{service}
	case r.Method == http.MethodGet && strings.HasSuffix(path, "/services/shop"):
		status, body = 200, service
	case r.Method == http.MethodGet && strings.HasSuffix(path, "/pods"):
		owner := jsonObject{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "shop", "uid": "s", "controller": true}
		body["items"] = []jsonObject{{
			"metadata": jsonObject{
				"name": "shop-0", "namespace": "default", "uid": "p", "ownerReferences": []jsonObject{owner},
				"labels": jsonObject{"app": "shop", "controller-revision-hash": "shop-1"},
			},
			"spec":   jsonObject{"nodeName": "n-a", "containers": []jsonObject{{"name": "db", "image": "shop:1"}}},
			"status": jsonObject{"phase": "Running", "conditions": []jsonObject{{"type": "Ready", "status": "True"}}},
		}}
	}
	writeJSON(w, status, body)
}

// Permissions are checked before the first write, so that adoption cannot stop partway.
func TestAdoptRefusesWithoutWritePermissions(t *testing.T) {
	t.Parallel()
	writes := &atomic.Int32{}
	kubeconfig := writeKubeconfig(t, map[string]string{"par1": startAPIServer(t, readOnlyAPIServer{emptyAPIServer{
		"par1", "paris",
		"v1.35.0",
	}, writes})})
	dir := filepath.Join(t.TempDir(), "shop")
	var out, stderr bytes.Buffer
	p := &process{
		in: strings.NewReader(""), out: &out, err: &stderr, env: func(string) string { return "" }, now: time.Now,
		random: strings.NewReader(strings.Repeat("x", 1<<10)), interrupts: &session.InterruptDispatcher{},
	}
	code := p.runCommandLine(t.Context(), []string{
		"adopt", "--cluster", "par1=par1@paris", "--dns-zone", "shop.db.example.com", "--dns-authority", "127.0.0.1:1", "-o", dir,
		"--auto-approve",
		"--kubeconfig", kubeconfig, "--state-dir", t.TempDir(),
	})
	assert.Equal(t, code, ExitUnsafe, "%s%s", &out, &stderr)
	assert.Assert(t, strings.Contains(stderr.String(), "missing permissions"), "%s", &stderr)
	assert.Assert(t, strings.Contains(stderr.String(), filepath.Join(dir, "topology.yaml")+" has already been written"), "%s", &stderr)
	assert.Equal(t, writes.Load(), int32(0), "something was written in the cluster")
	_, err := os.Stat(filepath.Join(dir, "topology.yaml"))
	assert.NilError(t, err)
}
