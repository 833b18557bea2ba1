package kustomize_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"quorate.dev/quorate/kustomize"
)

// strangers has custom resources whose kinds have the names of built-in kinds.
const strangers = `---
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

func TestKindsOfOtherMakers(t *testing.T) {
	for _, name := range []string{"db", "web"} {
		top := generic()
		r, err := kustomize.Render(top, profile(t, top), fstest.MapFS{
			"kustomization.yaml": plain("resources: [others.yaml, db.yaml]"),
			"others.yaml":        plain(strings.ReplaceAll(strangers, "NAME", name)),
			"db.yaml":            plain(strings.ReplaceAll(set+headless, "NAME", "db")),
		})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if err := kustomize.CheckPools(top, profile(t, top), top.Spec.Regions[0].Clusters[0], mustBuild(t, r, "overlays/c")); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
