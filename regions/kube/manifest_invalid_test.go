package kube

import (
	"os"
	"path/filepath"
	"testing"

	"gotest.tools/v3/assert"
	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// A real API server must reject the manifests that package kustomize reports as invalid.
func TestAPIServerRejectsInvalidManifestFixtures(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	files, err := filepath.Glob("../../kustomize/testdata/refused/*.yaml")
	assert.NilError(t, err)
	assert.Assert(t, len(files) > 1)
	for _, file := range files {
		text, err := os.ReadFile(file)
		assert.NilError(t, err)
		var sts appsv1.StatefulSet
		assert.NilError(t, yaml.Unmarshal(text, &sts))
		_, err = c.clientset.AppsV1().StatefulSets(namespace).Create(t.Context(), &sts,
			metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if filepath.Base(file) == "good.yaml" {
			assert.NilError(t, err)
			continue
		}
		assert.Assert(t, apierrors.IsInvalid(err), "%s: %v", file, err)
	}
}
