package kustomize_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/kustomize"
)

const headless = `---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {clusterIP: None, selector: {app: db}, ports: [{port: 1}]}
`

func TestShapesRefused(t *testing.T) {
	replaced := func(old, text string) string { return strings.Replace(set+headless, old, text, 1) }
	tests := []struct{ name, manifests string }{
		{"good", set + headless},
		{"more labels than asked", replaced("labels: {app: db}", "labels: {app: db, tier: data}")},
		{"ordinals from zero", replaced("  serviceName: db", "  serviceName: db\n  ordinals: {start: 0}")},
		{"ordinals from one", replaced("  serviceName: db", "  serviceName: db\n  ordinals: {start: 1}")},
		{"no service named", replaced("  serviceName: db\n", "")},
		{"service missing", set},
		{"service of others", replaced("selector: {app: db}, ports", "selector: {app: web}, ports")},
		{"service lacks a label", replaced("selector: {app: db}, ports", "selector: {app: db, tier: data}, ports")},
		{"labels that are lists", strings.ReplaceAll(set+headless, "app: db", "app: [db]")},
		{"service selects nothing", replaced("selector: {app: db}, ports", "ports")},
		{
			"a job that goes away", set + headless + "---\napiVersion: batch/v1\nkind: Job\nmetadata: {name: setup}\nspec: " +
				"{ttlSecondsAfterFinished: 60, template: {}}\n",
		},
		{"a job that stays", set + headless + "---\napiVersion: batch/v1\nkind: Job\nmetadata: {name: setup}\nspec: {template: {}}\n"},
		{"an autoscaler of a pool", set + headless + autoscaler("StatefulSet", "db")},
		{"an autoscaler of another", set + headless + autoscaler("Deployment", "db")},
		{
			"an autoscaler of any kind", set + headless + "---\napiVersion: keda.sh/v1alpha1\nkind: ScaledObject\nmetadata: {name: " +
				"auto}\nspec: {scaleTargetRef: {kind: StatefulSet, name: db}}\n",
		},
		{"an autoscaler of resources", set + headless + resizer("")},
		{"advice on resources", set + headless + resizer("updatePolicy: {updateMode: \"Off\"}, ")},
		{"a version of long ago", strings.Replace(set+headless, "apps/v1", "apps/v1beta1", 1)},
		{"no group", strings.Replace(set+headless, "apps/v1", "v1", 1)},
		{"a dash of a word processor", replaced(`image: "db:1"`, `image: "db:1", args: [--a, –insecure]`)},
		{"a number for a text", replaced(`image: "db:1"`, `image: "db:1", env: [{name: PORT, value: 7000}]`)},
		{
			"a number among texts", set + headless + "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata: {A: a, " +
				"PORT: 5432, Z: z}\n",
		},
		{
			"numbers among texts", set + headless + "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata: {A: a, " +
				"PORT: 5432, DEBUG: true}\n",
		},
		{"a quantity as disks are sold", replaced(`image: "db:1"`, `image: "db:1", resources: {requests: {memory: 16GB}}`)},
		{
			"a list among texts", set + headless + "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata: {A: a, " +
				"HOSTS: [a]}\n",
		},
		{"a text for a number", replaced("ports: [{port: 1}]", `ports: [{port: "1"}]`)},
		{
			"another unit than was meant",
			replaced(`image: "db:1"`, `image: "db:1", resources: {requests: {cpu: 4000, memory: 512m}, limits: {memory: 2Gi}}`),
		},
	}
	var said strings.Builder
	for _, test := range tests {
		top := generic()
		r, err := kustomize.Render(top, profile(t, top), fstest.MapFS{
			"kustomization.yaml": plain("resources: [db.yaml]"), "db.yaml": plain(strings.ReplaceAll(test.manifests, "NAME", "db")),
		})
		if err != nil {
			t.Fatalf("%s: %v", test.name, err)
		}
		err = kustomize.CheckPools(top, profile(t, top), top.Spec.Regions[0].Clusters[0], mustBuild(t, r, "overlays/c"))
		fmt.Fprintf(&said, "%s: %s\n", test.name, told(err))
	}
	golden.Assert(t, said.String(), "errors-shapes.golden")
}

func autoscaler(kind, name string) string {
	return "---\napiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\nmetadata: {name: auto}\n" +
		"spec: {maxReplicas: 9, scaleTargetRef: {apiVersion: apps/v1, kind: " + kind + ", name: " + name + "}}\n"
}

func resizer(policy string) string {
	return "---\napiVersion: autoscaling.k8s.io/v1\nkind: VerticalPodAutoscaler\nmetadata: {name: auto}\n" +
		"spec: {" + policy + "targetRef: {apiVersion: apps/v1, kind: StatefulSet, name: db}}\n"
}

func TestProblemsNameTheirCluster(t *testing.T) {
	top := generic()
	top.Spec.Regions[0].Clusters = append(top.Spec.Regions[0].Clusters, top.Spec.Regions[0].Clusters[0])
	top.Spec.Regions[0].Clusters[1].Name, top.Spec.Regions[0].Clusters[1].Pools = "d", map[string]int{"nope": 1}
	top.Spec.Regions[0].Clusters[0].Pools, top.Spec.Regions[0].Clusters[0].Replicas = nil, 3
	top.Metadata.Name = "bank"
	_, err := kustomize.Render(top, profile(t, top), fstest.MapFS{
		"kustomization.yaml": plain("resources: [db.yaml]"), "db.yaml": named("db"),
	})
	golden.Assert(t, told(err)+"\n", "errors-clusters.golden")
}

func TestSameDirectoryUnderTwoNames(t *testing.T) {
	top := generic()
	top.Spec.Regions[0].Clusters[0].Pools = map[string]int{"a-db": 1, "b-db": 1}
	r, err := kustomize.Render(top, profile(t, top), fstest.MapFS{
		"kustomization.yaml":    plain("resources: [a, b]"),
		"a/kustomization.yaml":  plain("resources: [../db]\nnamePrefix: a-"),
		"b/kustomization.yaml":  plain("resources: [../db]\nnamePrefix: b-"),
		"db/kustomization.yaml": plain("resources: [db.yaml]"), "db/db.yaml": plain(strings.ReplaceAll(set+headless, "NAME", "db")),
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := kustomize.CheckPools(top, profile(t, top), top.Spec.Regions[0].Clusters[0], mustBuild(t, r, "overlays/c")); err != nil {
		t.Error(err)
	}
}

// kustomize would only report that the file is not a directory.
func TestManifestWithoutName(t *testing.T) {
	top := generic()
	_, err := kustomize.Render(top, profile(t, top), fstest.MapFS{
		"kustomization.yaml": plain("resources: [db.yaml, job.yaml]"), "db.yaml": named("db"),
		"job.yaml": plain("# setup\napiVersion: batch/v1\nkind: Job\nmetadata: {generateName: setup-}\nspec: {}\n"),
	})
	if err == nil || !strings.Contains(err.Error(), "job.yaml:2: ") {
		t.Errorf("got error %v, want one with the file and the line", err)
	}
}
