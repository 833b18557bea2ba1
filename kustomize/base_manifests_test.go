package kustomize_test

import (
	"encoding/binary"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"unicode/utf16"

	"quorate.dev/quorate/kustomize"
)

const pdbYAML = "---\napiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: db, annotations: {note: \"für drei 🗄\"}}\nspec: " +
	"{maxUnavailable: 1}\n"

// buildBaseObjects builds a base that consists of a kustomization, db.yaml and patch.yaml.
func buildBaseObjects(t *testing.T, kustomization, manifest, patch string) []map[string]any {
	t.Helper()
	top := genericTopology()
	r, err := kustomize.Render(top, mustLoadProfile(t, top), fstest.MapFS{
		"kustomization.yaml": textFile(kustomization), "db.yaml": textFile(manifest), "patch.yaml": textFile(patch),
	})
	if err != nil {
		t.Fatal(err)
	}
	objects := mustBuildObjects(t, r, "overlays/c")
	if err := kustomize.CheckPools(top, mustLoadProfile(t, top), top.Spec.Regions[0].Clusters[0], objects); err != nil {
		t.Error(err)
	}
	return objects
}

func encodeUTF16(order binary.AppendByteOrder, text string) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		out = order.AppendUint16(out, unit)
	}
	return string(out)
}

func TestManifestEncodingsAreAccepted(t *testing.T) {
	const bom = "\ufeff"
	const kustomization = "resources: [db.yaml]\npatches: [{path: patch.yaml}]\n"
	const patch = "apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: db}\nspec: {maxUnavailable: 2}\n"
	manifest := strings.ReplaceAll(statefulSetYAML+headlessServiceYAML+pdbYAML, "NAME", "db")
	want := buildBaseObjects(t, kustomization, manifest, patch)
	if len(want) != 4 { // with the Namespace
		t.Fatalf("%d objects", len(want))
	}
	for name, encode := range map[string]func(string) string{
		"with a byte order mark": func(s string) string { return bom + s },
		"CRLF line endings":      func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") },
		"UTF-16LE":               func(s string) string { return encodeUTF16(binary.LittleEndian, bom+s) },
		"UTF-16BE":               func(s string) string { return encodeUTF16(binary.BigEndian, bom+s) },
		"UTF-16 with CRLF": func(s string) string {
			return encodeUTF16(binary.LittleEndian, bom+strings.ReplaceAll(s, "\n", "\r\n"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := buildBaseObjects(t, encode(kustomization), encode(manifest), encode(patch)); !reflect.DeepEqual(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}

// kubectlExportYAML is the output of kubectl get all -o yaml --show-managed-fields.
const kubectlExportYAML = `apiVersion: v1
kind: List
metadata: {resourceVersion: ""}
items:
- apiVersion: v1
  kind: Pod
  metadata: {name: db-0, uid: p, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: s, controller: true}]}
- apiVersion: v1
  kind: Service
  metadata:
    name: db
    uid: v
    resourceVersion: "812"
    creationTimestamp: "2026-01-04T10:00:00Z"
    managedFields: [{manager: kubectl, operation: Apply, apiVersion: v1}]
    annotations: {kubectl.kubernetes.io/last-applied-configuration: "{}"}
  spec: {clusterIP: None, clusterIPs: [None], selector: {app: db}, ports: [{port: 1}]}
  status: {loadBalancer: {}}
- apiVersion: v1
  kind: Service
  metadata: {name: clients, uid: c}
  spec: {type: NodePort, clusterIP: 10.96.12.7, clusterIPs: [10.96.12.7], selector: {app: db}, ports: [{port: 1, nodePort: 30001}]}
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db, uid: s, generation: 4, ownerReferences: [{apiVersion: example.com/v1, kind: Db, name: db, uid: o, controller: true}]}
  spec:
    replicas: 3
    serviceName: db
    selector: {matchLabels: {app: db}}
    updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
    template:
      metadata: {creationTimestamp: null, labels: {app: db}}
      spec: {containers: [{name: db, image: "db:1"}]}
  status: {replicas: 3}
`

func TestServerPopulatedFieldsAreStripped(t *testing.T) {
	const pod = "metadata: {name: db-1, uid: p, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: s, controller: " +
		"true}]}"
	objects := buildBaseObjects(t, "resources: [db.yaml, patch.yaml]", kubectlExportYAML, "apiVersion: v1\nkind: Pod\n"+pod)
	for _, o := range objects {
		for _, field := range []string{"uid", "resourceVersion", "managedFields", "generation", "creationTimestamp", "ownerReferences"} {
			assertEqual(t, "field "+field, valueAt(o, "metadata", field), nil)
		}
		assertEqual(t, "status", o["status"], nil)
	}
	if slices.ContainsFunc(objects, func(o map[string]any) bool { return o["kind"] == "Pod" }) {
		t.Error("a pod owned by the StatefulSet was kept")
	}
	assertEqual(t, "the governing Service", valueAt(mustFindObject(t, objects, "Service", "db"), "spec", "clusterIP"), "None")
	clients := mustFindObject(t, objects, "Service", "clients")
	assertEqual(t, "cluster-specific address", valueAt(clients, "spec", "clusterIP"), nil)
	assertEqual(t, "a port that others may know", firstItemAt(valueAt(clients, "spec", "ports"), "nodePort"), int64(30001))
}

// Generators write some server-populated fields with empty values.
func TestGeneratedManifestsAreNotRewritten(t *testing.T) {
	text := strings.Replace(strings.ReplaceAll(statefulSetYAML+headlessServiceYAML, "NAME", "db"), "{name: db}",
		"{name: db, creationTimestamp: null} # ours", 1) +
		"status: {}\n"
	top := genericTopology()
	r, err := kustomize.Render(top, mustLoadProfile(t, top), fstest.MapFS{
		"kustomization.yaml": textFile("resources: [db.yaml]"), "db.yaml": textFile(text),
	})
	if err != nil || string(r.Files["base/db.yaml"]) != text {
		t.Errorf("%v: the file became\n%s", err, r.Files["base/db.yaml"])
	}
}
