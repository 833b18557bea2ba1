package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/profiles"
)

// The QoS class that init names in the topology is the one that the API server assigns to the rendered pod.
func TestInitNamesTheQoSClass(t *testing.T) {
	t.Parallel()
	h := sharedSandbox(t, "gate-on")
	for _, profile := range profiles.All() {
		t.Run(profile.Name, func(t *testing.T) {
			dir := t.TempDir()
			for _, args := range [][]string{{"init", "--example", profile.Name}, {"render", "-o", "out"}} {
				cmd := exec.Command(testEnv.quorate, args...)
				cmd.Dir, cmd.Env = dir, append(os.Environ(), "HOME="+dir)
				output, err := cmd.CombinedOutput()
				assert.NilError(t, err, "%s", output)
			}
			topology, err := os.ReadFile(filepath.Join(dir, "topology.yaml"))
			assert.NilError(t, err)
			named := regexp.MustCompile(`Guaranteed|Burstable|BestEffort`).FindAllString(string(topology), -1)
			if !profile.HasBuiltinManifests() {
				assert.Equal(t, len(named), 0, "init does not know the pod")
				return
			}
			pod := podOfStatefulSet(t, h.kubectl(t, "", "kustomize", filepath.Join(dir, "out/overlays/use1")))
			class := h.kubectl(t, pod, "--context=use1", "create", "--dry-run=server", "-f", "-", "-o", "jsonpath={.status.qosClass}")
			assert.DeepEqual(t, named, []string{strings.TrimSpace(class)})
		})
	}
}

// podOfStatefulSet returns the manifest of a pod in namespace default, with the template of the first StatefulSet.
func podOfStatefulSet(t *testing.T, manifests string) string {
	t.Helper()
	for document := range strings.SplitSeq(manifests, "\n---\n") {
		if !strings.Contains(document, "\nkind: StatefulSet\n") {
			continue
		}
		var set appsv1.StatefulSet
		assert.NilError(t, yaml.Unmarshal([]byte(document), &set))
		pod := corev1.Pod{
			TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"},
			ObjectMeta: metav1.ObjectMeta{Name: "qos", Namespace: metav1.NamespaceDefault}, Spec: set.Spec.Template.Spec,
		}
		pod.Spec.ServiceAccountName = ""
		for _, claim := range set.Spec.VolumeClaimTemplates {
			pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: claim.Name})
		}
		text, err := json.Marshal(pod)
		assert.NilError(t, err)
		return string(text)
	}
	t.Fatal("the overlay has no StatefulSet")
	return ""
}
