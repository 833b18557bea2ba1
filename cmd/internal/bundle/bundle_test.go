package bundle

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/cmd/internal/podlogs"
	"quorate.dev/quorate/regions"
)

// Every secret contains "planted", and every value that must remain starts with "kept".
const responses = `
pods:
  items:
    - metadata: {name: other-0, labels: {a: planted-in-another-workload}}
    - metadata: {name: db-0, annotations: {kubectl.kubernetes.io/last-applied-configuration: planted-1, kept-key: planted-2}}
      spec:
        volumes: [{name: v, csi: {driver: d, volumeAttributes: {a: planted-3}}}]
        containers:
          - name: db
            command: [/bin/kept-program, -c, run planted-4]
            args: [--name=kept-name, --kept-flag=planted-5, --password, planted-6, -pplanted-7]
            env: [{name: kept-variable, value: 'planted"8'}, {name: B, valueFrom: {secretKeyRef: {name: users, key: a}}}]
            readinessProbe: {httpGet: {path: "/kept-path?a=planted-9", httpHeaders: [{name: A, value: planted-10}]}}
            lifecycle: {preStop: {exec: {command: [planted-11]}}}
      status:
        containerStatuses: [{name: db, state: {terminated: {exitCode: 0, reason: kept-reason, message: planted-12}}}]
events:
  items:
    - {involvedObject: {name: db-0}, reason: Unhealthy, message: "Readiness probe failed: planted-13"}
    - {involvedObject: {name: data-db-1}, message: 'kept-event planted"8 planted-secret run planted-4 https://u:planted-14@host'}
persistentvolumeclaims: {items: []}
log: 'kept-log planted"8 planted-6 planted-secret eyJplanted-1.planted-2.c'
users: {apiVersion: v1, kind: Secret, data: {a: cGxhbnRlZC1zZWNyZXQ=}}
settings: {apiVersion: v1, kind: ConfigMap, data: {kept-file: planted-15}}
custom: {apiVersion: example.com/v1, kind: Store, metadata: {name: kept-object}, spec: {a: planted-16}}
quorate-db:
  {apiVersion: v1, kind: ConfigMap, metadata: {name: quorate-db, namespace: db}, data: {a: kept-state}, binaryData: {a: planted-17}}
`

func writeBundle(t *testing.T, logs bool) map[string]string {
	t.Helper()
	var byName map[string]any
	assert.NilError(t, yaml.Unmarshal([]byte(responses), &byName))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		assert.Check(t, json.NewEncoder(w).Encode(byName[path.Base(r.URL.Path)]))
	}))
	defer server.Close()
	cluster := Cluster{
		Source: podlogs.Source{
			Cluster: "a", Namespace: "db", Deployment: "db", Pools: []string{"db"},
			Client: kubernetes.NewForConfigOrDie(&rest.Config{Host: server.URL}),
		},
		Owned:   []regions.ObjectRef{{Name: "settings"}, {Name: "custom"}},
		Desired: []map[string]any{{"apiVersion": "v1", "kind": "Secret", "stringData": map[string]any{"a": "planted-unapplied"}}},
		ReadObject: func(_ context.Context, ref regions.ObjectRef) (map[string]any, error) {
			object, _ := byName[ref.Name].(map[string]any)
			return object, nil
		},
	}
	b := Bundle{
		Manifest: Manifest{
			Deployment: "db", Time: time.Unix(0, 0).UTC(), Quorate: "1", Kubernetes: map[string]string{"a": "v1.35.3"},
			Logs: logs,
		},
		Clusters: []Cluster{cluster}, Files: map[string]string{"history.json": `["planted-unapplied"]`},
		Topology: &regions.Topology{APIVersion: "quorate.dev/v1alpha1", Spec: regions.Spec{
			Profile: "etcd", Patches: []regions.Patch{{Patch: "planted-18"}},
			Rollout: regions.Rollout{BackupCommand: []string{"planted-19"}},
		}},
	}
	var out bytes.Buffer
	assert.NilError(t, b.Write(t.Context(), &out))
	zipped, err := gzip.NewReader(&out)
	assert.NilError(t, err)
	files, entries := map[string]string{}, tar.NewReader(zipped)
	for header, err := entries.Next(); err == nil; header, err = entries.Next() {
		data, err := io.ReadAll(entries)
		assert.Assert(t, err == nil && (path.Ext(header.Name) != ".json" || json.Valid(data)), header.Name)
		files[strings.TrimPrefix(header.Name, "quorate-db/")] = string(data)
	}
	return files
}

func TestBundleHasNoPlantedSecret(t *testing.T) {
	t.Parallel()
	content := fmt.Sprint(writeBundle(t, true))
	leaks := regexp.MustCompile(`.*(planted|`+base64.StdEncoding.EncodeToString([]byte("plante"))+`).*`).FindAllString(content, -1)
	assert.Check(t, len(leaks) == 0, leaks)
	for _, value := range regexp.MustCompile(`kept-\w+`).FindAllString(responses, -1) {
		assert.Check(t, strings.Contains(content, value), value)
	}
}

func TestBundleFormat(t *testing.T) {
	t.Parallel()
	files := writeBundle(t, false)
	assert.DeepEqual(t, slices.Sorted(maps.Keys(files)),
		[]string{"bundle.json", "clusters/a/events.json", "clusters/a/objects.json", "history.json", "topology.json"})
	assert.Equal(t, files["bundle.json"], `{
  "format_version": "1.0",
  "deployment": "db",
  "time": "1970-01-01T00:00:00Z",
  "quorate": "1",
  "kubernetes": {
    "a": "v1.35.3"
  },
  "logs": false
}
`)
}
