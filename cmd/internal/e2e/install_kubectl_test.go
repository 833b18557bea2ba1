package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/kustomize/manifest"
)

// Client-side apply stores each object in an annotation of itself, whose size the unit tests and `quorate validate` must predict.
func TestOverlaysApplyClientSide(t *testing.T) {
	t.Parallel()
	h := sharedSandbox(t, "gate-on")
	for p, profile := range profiles.All() {
		t.Run(profile.Name, func(t *testing.T) {
			h.registerDeploymentName(t, "full-"+profile.Name)
			dir := t.TempDir()
			assert.NilError(t, os.CopyFS(dir, os.DirFS("../../../kustomize/testdata/all-features")))
			file := filepath.Join(dir, profile.Name+".yaml")
			topology, err := os.ReadFile(file)
			assert.NilError(t, err)
			for c, cluster := range clusterNames { // each DNS server needs a free address in the cluster's Service CIDR
				first := h.kubectl(t, "", "--context", cluster, "-n", "default", "get", "service", "kubernetes", "-o",
					"jsonpath={.spec.clusterIP}")
				address := fmt.Sprint(first[:strings.LastIndex(first, ".")+1], 230+p)
				topology = bytes.Replace(topology, fmt.Appendf(nil, "127.%d.0.53", c+1), []byte(address), 1)
			}
			assert.NilError(t, os.WriteFile(file, topology, 0o600))
			cmd := exec.CommandContext(t.Context(), testEnv.quorate, "render", "-f", file, "-o", "out")
			cmd.Dir, cmd.Env = dir, append(os.Environ(), "HOME="+dir)
			output, err := cmd.CombinedOutput()
			assert.NilError(t, err, "%s", output)
			for _, cluster := range clusterNames {
				h.checkClientSideApply(t, cluster, filepath.Join(dir, "out/overlays", cluster))
			}
		})
	}
}

func (h *sandboxHandle) checkClientSideApply(t *testing.T, cluster, overlay string) {
	t.Helper()
	objects, err := build.Objects([]byte(h.kubectl(t, "", "kustomize", overlay)))
	assert.NilError(t, err)
	defer func() {
		output, err := exec.CommandContext(context.WithoutCancel(t.Context()), kubectlPath(t), "--kubeconfig", h.kubeconfig, "--context",
			cluster, "delete", "-k", overlay, "--wait=false", "--ignore-not-found").CombinedOutput()
		assert.Check(t, err, "%s", output)
	}()
	var applied struct{ Items []unstructured.Unstructured }
	assert.NilError(t, json.NewDecoder(strings.NewReader(h.kubectl(t, "", "--context", cluster, "apply", "-k", overlay, "-o", "json"))).
		Decode(&applied))
	assert.Equal(t, len(applied.Items), len(objects))
	for i, live := range applied.Items {
		size := len(corev1.LastAppliedConfigAnnotation) + len(live.GetAnnotations()[corev1.LastAppliedConfigAnnotation])
		for key, value := range (&unstructured.Unstructured{Object: objects[i]}).GetAnnotations() {
			size += len(key) + len(value)
		}
		assert.Check(t, size == manifest.ClientSideApplyBytes(objects[i]) && size <= manifest.MaxAnnotationBytes*3/4,
			"%s %s has %d bytes of annotations, and %d were predicted", live.GetKind(), live.GetName(), size,
			manifest.ClientSideApplyBytes(objects[i]))
	}
}
