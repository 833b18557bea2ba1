package adopt_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/kustomize/adopt"
	"quorate.dev/quorate/regions/load"
)

// liveObjectsYAML is one cluster's objects as an API server returns them, with defaults and bookkeeping annotations.
const liveObjectsYAML = `
- apiVersion: apps/v1
  kind: StatefulSet
  metadata:
    name: db
    namespace: NS
    uid: "1"
    generation: 1
    creationTimestamp: "2026-01-01T00:00:00Z"
    labels: {app.kubernetes.io/managed-by: Helm}
    annotations: {meta.helm.sh/release-name: bank, kubectl.kubernetes.io/last-applied-configuration: "{}", quorate.dev/epoch: "3"}
  spec:
    replicas: 2
    podManagementPolicy: OrderedReady
    revisionHistoryLimit: 10
    serviceName: db
    updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0, maxUnavailable: 1}}
    persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
    selector: {matchLabels: {app: db}}
    template:
      metadata: {creationTimestamp: null, labels: {app: db}}
      spec:
        restartPolicy: Always
        dnsPolicy: ClusterFirst
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
        containers:
        - name: db
          image: example.com/db:1.0
          imagePullPolicy: IfNotPresent
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
          resources: {}
          args: [--region=REGION]
          envFrom: [{secretRef: {name: password}}, {configMapRef: {name: settings}}]
          ports: [{containerPort: 1, protocol: TCP}]
  status: {observedGeneration: 1, currentRevision: a, updateRevision: REVISION, readyReplicas: 1}
- apiVersion: v1
  kind: Service
  metadata: {name: db, namespace: NS}
  spec: {clusterIP: None, clusterIPs: [None], ipFamilies: [IPv4], ipFamilyPolicy: SingleStack, type: ClusterIP, sessionAffinity: None, internalTrafficPolicy: Cluster, selector: {app: db}, ports: [{port: 1, targetPort: 1, protocol: TCP}]}
- apiVersion: v1
  kind: Service
  metadata: {name: other, namespace: NS}
  spec: {selector: {app: other}, ports: [{port: 1}]}
- {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {region: REGION, common: "yes"}}
- {apiVersion: v1, kind: ConfigMap, metadata: {name: unrelated}, data: {a: b}}
`

func newLiveClusters(t *testing.T, change ...string) []adopt.Cluster {
	t.Helper()
	var out []adopt.Cluster
	for _, name := range []string{"use1", "usw1"} {
		text := strings.NewReplacer(append(change, "NS", "bank", "REGION", name, "REVISION", "a")...).Replace(liveObjectsYAML)
		var objects []map[string]any
		if err := yaml.Unmarshal([]byte(text), &objects); err != nil {
			t.Fatal(err)
		}
		out = append(out, adopt.Cluster{
			Name: name, Region: "region-" + name, Context: "admin@" + name, Namespace: "bank", Objects: objects,
		})
	}
	return out
}

func TestGenerateFilesGolden(t *testing.T) {
	cs := newLiveClusters(t)
	cs[1].Objects = append(cs[1].Objects, map[string]any{
		"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": map[string]any{"name": "db"},
		"spec": map[string]any{"maxUnavailable": int64(1), "selector": map[string]any{"matchLabels": map[string]any{"app": "db"}}},
	})
	result, err := adopt.GenerateFiles(cs, adopt.Options{
		Zone: "db.example.com", DNSServers: []string{"10.0.0.53:53"},
		Model: "quorum-group",
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, problems := load.Parse(result.Files["topology.yaml"], "topology.yaml"); len(problems.Errors()) > 0 {
		t.Errorf("the topology is invalid: %v", problems.Errors())
	}
	for name, data := range result.Files {
		golden.Assert(t, string(data), filepath.Join("golden", name))
	}
	golden.Assert(t, strings.Join(result.Notes, "\n")+"\n", "notes-files.golden")
}

// Each note appears once, with all affected clusters.
func TestNotesWarnAboutManagersAndPasswords(t *testing.T) {
	env := "args: [--region=REGION]\n          env: [{name: DB_PASSWORD, value: x}, {name: TOKEN_FILE, value: y}, {name: KEY_TOKEN, " +
		"value: /run/token}, {name: API_KEY, valueFrom: {secretKeyRef: {name: password, key: k}}}]"
	cs := newLiveClusters(t, "args: [--region=REGION]", env, "labels: {app.kubernetes.io/managed-by: Helm}",
		`labels: {helm.toolkit.fluxcd.io/name: bank}`)
	result, err := adopt.GenerateFiles(cs, adopt.Options{Zone: "db.example.com"})
	if err != nil {
		t.Fatal(err)
	}
	output := "Flux and Helm:\n" + strings.Join(result.Notes, "\n") + "\n"
	cs = newLiveClusters(t, "meta.helm.sh/release-name: bank", "argocd.argoproj.io/tracking-id: 'bank:apps/StatefulSet:bank/db'")
	if result, err = adopt.GenerateFiles(cs, adopt.Options{Zone: "db.example.com"}); err != nil {
		t.Fatal(err)
	}
	golden.Assert(t, output+"Argo CD:\n"+strings.Join(result.Notes, "\n")+"\n", "notes-managers.golden")
}

func TestNonAdoptableStatefulSetsAreRefused(t *testing.T) {
	var output strings.Builder
	for _, c := range []struct{ name, old, new string }{
		{"on delete", "type: RollingUpdate, rollingUpdate", "type: OnDelete, rollingUpdate"},
		{"updating", "REVISION", "b"},
		{"owned", "uid: \"1\"", "ownerReferences: [{kind: Operator, name: op}]"},
		{"ordinals", "replicas: 2\n", "replicas: 2\n    ordinals: {start: 3}\n"},
		{"ungoverned", "serviceName: db", "serviceName: ''"},
	} {
		_, err := adopt.GenerateFiles(newLiveClusters(t, c.old, c.new), adopt.Options{Zone: "db.example.com"})
		if _, notAdoptable := errors.AsType[*adopt.NotAdoptableError](err); !notAdoptable {
			t.Errorf("%s: %v, want a StatefulSet that cannot be adopted", c.name, err)
		}
		fmt.Fprintf(&output, "%s: %s\n", c.name, strings.TrimSpace(fmt.Sprint(err)))
	}
	golden.Assert(t, output.String(), "errors-unfit.golden")
}

func TestMultipleStatefulSetsRequireSelection(t *testing.T) {
	cs := newLiveClusters(t)
	cs[0].Objects = append(cs[0].Objects, map[string]any{"kind": "StatefulSet", "metadata": map[string]any{"name": "cache"}})
	if _, err := adopt.GenerateFiles(cs, adopt.Options{Zone: "db.example.com"}); err == nil || !strings.Contains(err.Error(), "cache, db") {
		t.Errorf("%v: want both named", err)
	}
	if _, err := adopt.GenerateFiles(cs, adopt.Options{Zone: "db.example.com", StatefulSets: []string{"db"}}); err != nil {
		t.Error(err)
	}
}
