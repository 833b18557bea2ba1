package helperpod

import (
	"errors"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func postgresExampleWith(t *testing.T, part string) *regions.Topology {
	t.Helper()
	example, err := os.ReadFile("../../../docs/examples/postgres/topology.yaml")
	assert.NilError(t, err)
	var whole, added map[string]any
	assert.NilError(t, errors.Join(yaml.Unmarshal(example, &whole), yaml.Unmarshal([]byte(part), &added)))
	maps.Copy(whole["spec"].(map[string]any), added["spec"].(map[string]any))
	whole["metadata"] = map[string]any{"name": "bank"}
	text, err := yaml.Marshal(whole)
	assert.NilError(t, err)
	topology, problems := load.Parse(text, "")
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	return topology
}

// The clouds derive a pod's identity from its ServiceAccount, or from its node.
func TestRepositoryCheckHasTheIdentityOfTheGuide(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../../../docs/guides/postgres-backups.md")
	assert.NilError(t, err)
	blocks := regexp.MustCompile("(?s)```yaml\n(  # .*?)```").FindAllStringSubmatch(string(guide), -1)
	assert.Equal(t, len(blocks), 4)
	for _, block := range blocks {
		topology := postgresExampleWith(t, "spec:\n"+block[1])
		profile, err := kustomize.ProfileOf(topology)
		assert.NilError(t, err)
		rendering, err := kustomize.Render(topology, profile, nil)
		assert.NilError(t, err)
		stream, err := build.Build(rendering.Files, "overlays/eu1")
		assert.NilError(t, err)
		objects, err := build.Objects(stream)
		assert.NilError(t, err)
		find := func(kind, name string) map[string]any {
			at := slices.IndexFunc(objects, func(o map[string]any) bool {
				return o["kind"] == kind && (&unstructured.Unstructured{Object: o}).GetName() == name
			})
			assert.Assert(t, at >= 0, "%s %s", kind, name)
			return objects[at]
		}

		var pod corev1.PodSpec
		captured := errors.New("captured")
		cluster := &localCluster{admit: func(p *corev1.Pod) error { pod = p.Spec; return captured }}
		_, err = RunInImage(t.Context(), cluster, topology, objects, rollout.ImageRun{Cluster: "eu1", Pool: "bank", AsReplica: true}, nil)
		assert.ErrorIs(t, err, captured)
		members, _, _ := unstructured.NestedString(find("StatefulSet", "bank"), "spec", "template", "spec", "serviceAccountName")
		assert.Equal(t, pod.ServiceAccountName, members)
		assert.Assert(t, slices.ContainsFunc(pod.Volumes, func(v corev1.Volume) bool {
			return v.Secret != nil && v.Secret.SecretName == topology.Spec.Archive.Secret
		}))
		annotations := (&unstructured.Unstructured{Object: find("ServiceAccount", members)}).GetAnnotations()
		if _, rest, isPatched := strings.Cut(block[1], "annotations: "); isPatched {
			var want map[string]string
			assert.NilError(t, yaml.Unmarshal([]byte(rest), &want))
			assert.DeepEqual(t, annotations, want)
		}
	}
}
