package kustomize_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"quorate.dev/quorate/kustomize"
)

// lookalikeCustomResourcesYAML has custom resources whose kinds have the names of built-in kinds.
const lookalikeCustomResourcesYAML = `---
apiVersion: apps.kruise.io/v1beta1
kind: StatefulSet
metadata: {name: NAME}
spec:
  replicas: 2
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1}}
  template: {spec: {containers: [{name: web, image: "web:1", resources: {limits: {memory: 512m}}}]}}
---
apiVersion: serving.knative.dev/v1
kind: Service
metadata: {name: db}
spec: {template: {spec: {containers: [{image: "web:1"}]}}}
---
apiVersion: batch.volcano.sh/v1alpha1
kind: Job
metadata: {name: setup}
spec: {ttlSecondsAfterFinished: 60}
`

func TestSameKindInOtherAPIGroupIsIgnored(t *testing.T) {
	for _, name := range []string{"db", "web"} {
		top := genericTopology()
		r, err := kustomize.Render(top, mustLoadProfile(t, top), fstest.MapFS{
			"kustomization.yaml": textFile("resources: [others.yaml, db.yaml]"),
			"others.yaml":        textFile(strings.ReplaceAll(lookalikeCustomResourcesYAML, "NAME", name)),
			"db.yaml":            textFile(strings.ReplaceAll(statefulSetYAML+headlessServiceYAML, "NAME", "db")),
		})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if err := kustomize.CheckPools(top, mustLoadProfile(t, top), top.Spec.Regions[0].Clusters[0], mustBuildObjects(t, r,
			"overlays/c")); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
