package kustomize_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize"
)

// checkPoolsOfManifests renders and builds a single-cluster base, and runs CheckPools.
func checkPoolsOfManifests(t *testing.T, manifests string) error {
	t.Helper()
	top := genericTopology()
	top.Spec.Container = "db"
	r, err := kustomize.Render(top, mustLoadProfile(t, top), fstest.MapFS{
		"kustomization.yaml": textFile("resources: [db.yaml]"), "db.yaml": textFile(strings.ReplaceAll(manifests, "NAME", "db")),
	})
	assert.NilError(t, err)
	return kustomize.CheckPools(top, mustLoadProfile(t, top), top.Spec.Regions[0].Clusters[0], mustBuildObjects(t, r, "overlays/c"))
}

// A test in package kube sends the same files to a real API server.
func TestInvalidWorkloadsAreRejected(t *testing.T) {
	files, err := filepath.Glob("testdata/refused/*.yaml")
	assert.NilError(t, err)
	assert.Assert(t, len(files) > 1)
	for _, file := range files {
		manifest, err := os.ReadFile(file)
		assert.NilError(t, err)
		err = checkPoolsOfManifests(t, string(manifest)+headlessServiceYAML)
		if filepath.Base(file) == "good.yaml" {
			assert.NilError(t, err)
			continue
		}
		assert.ErrorContains(t, err, "StatefulSet db: ", file)
	}
}

// Custom resources can resemble workloads, but their controllers fill in missing fields.
func TestCustomResourcesSkipWorkloadChecks(t *testing.T) {
	others := statefulSetYAML + headlessServiceYAML
	for _, kind := range []string{
		"postgresql.cnpg.io/v1\nkind: Pooler", "serving.knative.dev/v1\nkind: Service", "argoproj.io/v1alpha1\nkind: Rollout",
	} {
		others += "---\napiVersion: " + kind + "\nmetadata: {name: other}\nspec: {template: {spec: {containers: [{name: a, resources: " +
			"{}}, {name: a}]}}}\n"
	}
	assert.NilError(t, checkPoolsOfManifests(t, others))
	assert.NilError(t, checkPoolsOfManifests(t, strings.Replace(others, `image: "db:1"}]`, `image: "db:1"}, {name: side, image: " "}]`, 1)))
	cronJob := "---\napiVersion: batch/v1\nkind: CronJob\nmetadata: {name: c}\nspec: {schedule: '0 9 * * 7', jobTemplate: {spec: " +
		"{template: {spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}}}\n"
	assert.ErrorContains(t, checkPoolsOfManifests(t, statefulSetYAML+headlessServiceYAML+cronJob), "0 for Sunday")
}

// Variables in container arguments are allowed, because a shell may expand them.
func TestUnexpandedImageVariablesAndSOPSAreRejected(t *testing.T) {
	unexpanded := strings.Replace(statefulSetYAML+headlessServiceYAML, `image: "db:1"}]`,
		`image: "db:1", args: ["$HOME ${PORT}"]}, {name: side, image: "side:${TAG}"}]`, 1)
	err := checkPoolsOfManifests(t, unexpanded)
	assert.ErrorContains(t, err, "side:${TAG}")
	assert.Assert(t, !strings.Contains(err.Error(), "PORT"))
	encrypted := statefulSetYAML + headlessServiceYAML + "---\napiVersion: v1\nkind: Secret\nmetadata: {name: key}\nstringData: {key: " +
		"'ENC[AES256_GCM,data:x]'}\nsops: {version: 3.9.0}\n"
	assert.ErrorContains(t, checkPoolsOfManifests(t, encrypted), "Secret key")
}

func TestNonInstallChartHooksAreDropped(t *testing.T) {
	hooks := map[string]bool{
		"helm.sh/hook: pre-delete": false, "helm.sh/hook: 'post-rollback, post-delete'": false, "helm.sh/hook: test": false,
		"helm.sh/hook: 'post-install,test'": true,
		"helm.sh/hook: post-install":        true, "argocd.argoproj.io/hook: PostDelete": false, "argocd.argoproj.io/hook: PreSync": true,
		"argocd.argoproj.io/hook: Skip": false,
		"helm.sh/hook-weight: '1'":      true,
	}
	for annotation, wantKept := range hooks {
		job := "apiVersion: batch/v1\nkind: Job\nmetadata: {name: job, annotations: {" + annotation +
			"}}\nspec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}\n"
		top := genericTopology()
		r, err := kustomize.Render(top, mustLoadProfile(t, top), fstest.MapFS{
			"kustomization.yaml": textFile("resources: [db.yaml, job.yaml]"), "db.yaml": textFile(strings.ReplaceAll(statefulSetYAML+
				headlessServiceYAML, "NAME", "db")),
			"job.yaml": textFile(job),
		})
		assert.NilError(t, err)
		exists := false
		for _, o := range mustBuildObjects(t, r, "overlays/c") {
			exists = exists || o["kind"] == "Job"
		}
		assert.Equal(t, exists, wantKept, annotation)
	}
}
