//go:build soak

package e2e

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

var yamlBlock = regexp.MustCompile("(?s)```yaml\n(.*?)```")

// writeReadmeTopology changes the deployment's name, and the placeholders for the DNS servers' addresses.
func (d *testDeployment) writeReadmeTopology(name string) {
	d.t.Helper()
	readme, err := os.ReadFile("../../../README.md")
	assert.NilError(d.t, err)
	topology := strings.ReplaceAll(yamlBlock.FindStringSubmatch(string(readme))[1], "bank", name)
	for _, cluster := range []string{"use1", "usw1", "euw1"} {
		api, err := d.sandbox.clients[cluster].CoreV1().Services("default").Get(d.t.Context(), "kubernetes", metav1.GetOptions{})
		assert.NilError(d.t, err)
		topology = strings.Replace(topology, "10.96.0.53", strings.TrimSuffix(api.Spec.ClusterIP, ".1")+".201", 1)
	}
	assert.NilError(d.t, os.WriteFile(d.topologyPath(), []byte(topology), 0o600))
}

// The soak also runs this test on the oldest supported Kubernetes. With the namespace, the plan sends every object as a dry run.
func TestReadmeTopologyPlans(t *testing.T) {
	t.Parallel()
	const name = "readme"
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), name)
	d.writeReadmeTopology(name)
	for _, client := range d.sandbox.clients { // older sandboxes have no kubectl
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}
		_, err := client.CoreV1().Namespaces().Create(t.Context(), namespace, metav1.CreateOptions{})
		assert.NilError(t, err)
	}
	t.Log(d.expectExit(2, "plan", "--detailed-exitcode").stdout)

	if regions.RejectsPreStopSleep(d.sandbox.version) {
		topology, err := os.ReadFile(d.topologyPath())
		assert.NilError(t, err)
		const field = "minKubernetesVersion: v1.29"
		assert.NilError(t, os.WriteFile(d.topologyPath(), []byte(strings.Replace(string(topology), field, "", 1)), 0o600))
		assert.Check(t, strings.Contains(d.expectExit(12, "plan").stdout, field), "the refusal names the field")
	}
}

// A real API server accepts the guide's examples, including those for each cloud. The container tests cover the dual-stack example, which
// needs a dual-stack cluster.
func TestCustomizingGuideExamplesPassDryRun(t *testing.T) {
	t.Parallel()
	const name = "guided"
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), name)
	guide, err := os.ReadFile("../../../docs/guides/customizing.md")
	if err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string]string{
		"components/metrics/kustomization.yaml": "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\ncommonAnnotations: " +
			"{team: shop}\n",
		"patches/sidecar.yaml": "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: guided}\nspec: {template: {spec: {containers: " +
			"[{name: sidecar, image: 'a:1'}]}}}\n",
	} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(d.dir, file)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(d.dir, file), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, namespace := range []string{name, "quorate-" + name + "-jobs", "quorate-" + name + "-copy"} {
		d.sandbox.kubectl(t, "", "--context", "use1", "create", "namespace", namespace)
	}
	accepted := 0
	for _, block := range yamlBlock.FindAllStringSubmatch(string(guide), -1) {
		if strings.Contains(block[1], "RequireDualStack") {
			continue
		}
		d.writeReadmeTopology(name)
		d.mergeIntoTopologySpec(block[1])
		rendered := filepath.Join(t.TempDir(), "rendered")
		d.expectExit(0, "render", "-o", rendered)
		overlays, err := os.ReadDir(filepath.Join(rendered, "overlays"))
		if err != nil {
			t.Fatal(err)
		}
		for _, overlay := range overlays {
			d.sandbox.kubectl(t, "", "--context", "use1", "apply", "--server-side", "--dry-run=server", "-k",
				filepath.Join(rendered, "overlays", overlay.Name()))
			accepted++
		}
	}
	if accepted < 10 {
		t.Errorf("only %d overlays were sent to the server", accepted)
	}
}

// mergeIntoTopologySpec overwrites fields of the topology file's spec with those of a YAML fragment.
func (d *testDeployment) mergeIntoTopologySpec(fragment string) {
	d.t.Helper()
	text, err := os.ReadFile(d.topologyPath())
	if err != nil {
		d.t.Fatal(err)
	}
	var whole map[string]any
	var over struct{ Spec map[string]any }
	if err := yaml.Unmarshal(text, &whole); err != nil {
		d.t.Fatal(err)
	}
	if err := yaml.Unmarshal([]byte(fragment), &over); err != nil {
		d.t.Fatal(err)
	}
	spec := whole["spec"].(map[string]any)
	delete(spec["dns"].(map[string]any), "publish") // the fragment may define other clusters
	spec["helperImage"] = "registry.example.com/quorate:v1.0.0"
	maps.Copy(spec, over.Spec)
	if text, err = yaml.Marshal(whole); err != nil {
		d.t.Fatal(err)
	}
	if err := os.WriteFile(d.topologyPath(), text, 0o600); err != nil {
		d.t.Fatal(err)
	}
}
