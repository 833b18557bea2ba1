package kustomize_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/kustomize"
)

const headlessServiceYAML = `---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {clusterIP: None, selector: {app: db}, ports: [{port: 1}]}
`

func TestUnsupportedManifestsAreRejected(t *testing.T) {
	replaced := func(old, text string) string {
		return strings.Replace(statefulSetYAML+headlessServiceYAML, old, text, 1)
	}
	tests := []struct{ name, manifests string }{
		{"good", statefulSetYAML + headlessServiceYAML},
		{"more labels than asked", replaced("labels: {app: db}", "labels: {app: db, tier: data}")},
		{"ordinals from zero", replaced("  serviceName: db", "  serviceName: db\n  ordinals: {start: 0}")},
		{"ordinals from one", replaced("  serviceName: db", "  serviceName: db\n  ordinals: {start: 1}")},
		{"no service named", replaced("  serviceName: db\n", "")},
		{"service missing", statefulSetYAML},
		{"service of others", replaced("selector: {app: db}, ports", "selector: {app: web}, ports")},
		{"service lacks a label", replaced("selector: {app: db}, ports", "selector: {app: db, tier: data}, ports")},
		{"labels that are lists", strings.ReplaceAll(statefulSetYAML+headlessServiceYAML, "app: db", "app: [db]")},
		{"service selects nothing", replaced("selector: {app: db}, ports", "ports")},
		{
			"a job that goes away", statefulSetYAML + headlessServiceYAML + "---\napiVersion: batch/v1\nkind: Job\n" +
				"metadata: {name: setup}\nspec: " +
				"{ttlSecondsAfterFinished: 60, template: {}}\n",
		},
		{"a job that stays", statefulSetYAML + headlessServiceYAML + "---\napiVersion: batch/v1\nkind: Job\nmetadata: {name: setup}\n" +
			"spec: {template: {}}\n"},
		{"an autoscaler of a pool", statefulSetYAML + headlessServiceYAML + hpaManifest("StatefulSet", "db")},
		{"an autoscaler of another", statefulSetYAML + headlessServiceYAML + hpaManifest("Deployment", "db")},
		{
			"an autoscaler of any kind", statefulSetYAML + headlessServiceYAML + "---\napiVersion: keda.sh/v1alpha1\n" +
				"kind: ScaledObject\nmetadata: {name: " +
				"auto}\nspec: {scaleTargetRef: {kind: StatefulSet, name: db}}\n",
		},
		{"an autoscaler of resources", statefulSetYAML + headlessServiceYAML + vpaManifest("")},
		{"advice on resources", statefulSetYAML + headlessServiceYAML + vpaManifest("updatePolicy: {updateMode: \"Off\"}, ")},
		{"a version of long ago", strings.Replace(statefulSetYAML+headlessServiceYAML, "apps/v1", "apps/v1beta1", 1)},
		{"no group", strings.Replace(statefulSetYAML+headlessServiceYAML, "apps/v1", "v1", 1)},
		{"a dash of a word processor", replaced(`image: "db:1"`, `image: "db:1", args: [--a, –insecure]`)},
		{"a number for a text", replaced(`image: "db:1"`, `image: "db:1", env: [{name: PORT, value: 7000}]`)},
		{
			"a number among texts", statefulSetYAML + headlessServiceYAML + "---\napiVersion: v1\nkind: ConfigMap\n" +
				"metadata: {name: settings}\ndata: {A: a, " +
				"PORT: 5432, Z: z}\n",
		},
		{
			"numbers among texts", statefulSetYAML + headlessServiceYAML + "---\napiVersion: v1\nkind: ConfigMap\n" +
				"metadata: {name: settings}\ndata: {A: a, " +
				"PORT: 5432, DEBUG: true}\n",
		},
		{"a quantity as disks are sold", replaced(`image: "db:1"`, `image: "db:1", resources: {requests: {memory: 16GB}}`)},
		{
			"a list among texts", statefulSetYAML + headlessServiceYAML + "---\napiVersion: v1\nkind: ConfigMap\n" +
				"metadata: {name: settings}\ndata: {A: a, " +
				"HOSTS: [a]}\n",
		},
		{"a text for a number", replaced("ports: [{port: 1}]", `ports: [{port: "1"}]`)},
		{
			"another unit than was meant",
			replaced(`image: "db:1"`, `image: "db:1", resources: {requests: {cpu: 4000, memory: 512m}, limits: {memory: 2Gi}}`),
		},
	}
	var output strings.Builder
	for _, test := range tests {
		top := genericTopology()
		r, err := kustomize.Render(top, mustLoadProfile(t, top), fstest.MapFS{
			"kustomization.yaml": textFile("resources: [db.yaml]"), "db.yaml": textFile(strings.ReplaceAll(test.manifests, "NAME", "db")),
		})
		if err != nil {
			t.Fatalf("%s: %v", test.name, err)
		}
		err = kustomize.CheckPools(top, mustLoadProfile(t, top), top.Spec.Regions[0].Clusters[0], mustBuildObjects(t, r, "overlays/c"))
		fmt.Fprintf(&output, "%s: %s\n", test.name, compactErrorText(err))
	}
	golden.Assert(t, output.String(), "errors-shapes.golden")
}

func hpaManifest(kind, name string) string {
	return "---\napiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\nmetadata: {name: auto}\n" +
		"spec: {maxReplicas: 9, scaleTargetRef: {apiVersion: apps/v1, kind: " + kind + ", name: " + name + "}}\n"
}

func vpaManifest(policy string) string {
	return "---\napiVersion: autoscaling.k8s.io/v1\nkind: VerticalPodAutoscaler\nmetadata: {name: auto}\n" +
		"spec: {" + policy + "targetRef: {apiVersion: apps/v1, kind: StatefulSet, name: db}}\n"
}

func TestErrorsIncludeClusterName(t *testing.T) {
	top := genericTopology()
	top.Spec.Regions[0].Clusters = append(top.Spec.Regions[0].Clusters, top.Spec.Regions[0].Clusters[0])
	top.Spec.Regions[0].Clusters[1].Name, top.Spec.Regions[0].Clusters[1].Pools = "d", map[string]int{"nope": 1}
	top.Spec.Regions[0].Clusters[0].Pools, top.Spec.Regions[0].Clusters[0].Replicas = nil, 3
	top.Metadata.Name = "bank"
	_, err := kustomize.Render(top, mustLoadProfile(t, top), fstest.MapFS{
		"kustomization.yaml": textFile("resources: [db.yaml]"), "db.yaml": statefulSetFile("db"),
	})
	golden.Assert(t, compactErrorText(err)+"\n", "errors-clusters.golden")
}

func TestDirectoryIncludedWithTwoNamePrefixes(t *testing.T) {
	top := genericTopology()
	top.Spec.Regions[0].Clusters[0].Pools = map[string]int{"a-db": 1, "b-db": 1}
	r, err := kustomize.Render(top, mustLoadProfile(t, top), fstest.MapFS{
		"kustomization.yaml":    textFile("resources: [a, b]"),
		"a/kustomization.yaml":  textFile("resources: [../db]\nnamePrefix: a-"),
		"b/kustomization.yaml":  textFile("resources: [../db]\nnamePrefix: b-"),
		"db/kustomization.yaml": textFile("resources: [db.yaml]"), "db/db.yaml": textFile(strings.ReplaceAll(statefulSetYAML+
			headlessServiceYAML, "NAME", "db")),
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := kustomize.CheckPools(top, mustLoadProfile(t, top), top.Spec.Regions[0].Clusters[0], mustBuildObjects(t, r,
		"overlays/c")); err != nil {
		t.Error(err)
	}
}

// kustomize would only report that the file is not a directory.
func TestManifestWithoutNameIsRejected(t *testing.T) {
	top := genericTopology()
	_, err := kustomize.Render(top, mustLoadProfile(t, top), fstest.MapFS{
		"kustomization.yaml": textFile("resources: [db.yaml, job.yaml]"), "db.yaml": statefulSetFile("db"),
		"job.yaml": textFile("# setup\napiVersion: batch/v1\nkind: Job\nmetadata: {generateName: setup-}\nspec: {}\n"),
	})
	if err == nil || !strings.Contains(err.Error(), "job.yaml:2: ") {
		t.Errorf("got error %v, want one with the file and the line", err)
	}
}
