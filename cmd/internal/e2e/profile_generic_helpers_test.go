//go:build soak

package e2e

import (
	"bytes"
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"text/template"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
)

// genericDeployment deploys an upstream example with the generic profile.
type genericDeployment struct {
	*testDeployment
	example upstreamExample
}

const genericTopologyTemplate = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: {{.Name}}}
spec:
  profile: generic
  base: ./base
{{- if .Repository}}
  image: {{.Repository}}{{.Image}}
{{- end}}
  survive: {failure: none, model: {{.Model}}}
  dns: {zone: {{.Name}}.db.example.com, ttl: 5s, publish: [{serve: {listen: "127.0.0.1:5300"}}]}
  rollout: {order: [us-west1, us-east1, europe-west1], soak: 100ms, canary: {replicas: 1, soak: 200ms}, timeout: 60s}
  regions:
    - {name: us-east1, clusters: [{name: use1, pools: { {{.Pool}}: {{.Replicas.use1}} }}]}
    - {name: us-west1, clusters: [{name: usw1, pools: { {{.Pool}}: {{.Replicas.usw1}} }}]}
    - {name: europe-west1, clusters: [{name: euw1, pools: { {{.Pool}}: {{.Replicas.euw1}} }}]}
`

// newGenericDeployment copies the example's manifests unchanged into a kustomize base.
func newGenericDeployment(t *testing.T, example upstreamExample, module string) *genericDeployment {
	t.Helper()
	g := &genericDeployment{example: example, testDeployment: &testDeployment{
		t: t, sandbox: sharedSandbox(t, "gate-on"),
		dir: t.TempDir(), settings: topologySettings{
			Name: "guest-" + example.name, Image: example.tag, Replicas: maps.Clone(example.initialReplicas),
		},
	}}
	manifests, err := filepath.Glob(filepath.Join(module, "test/e2e/testing-manifests/statefulset", example.name, "*.yaml"))
	if err != nil || len(manifests) < 2 {
		t.Fatalf("the module's manifests of %s: %v, %v", example.name, manifests, err)
	}
	if err := os.Mkdir(filepath.Join(g.dir, "base"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, manifest := range manifests {
		text, err := os.ReadFile(manifest)
		if err != nil {
			t.Fatal(err)
		}
		g.writeBaseFile(filepath.Base(manifest), text)
	}
	g.writeKustomization("")
	g.writeTopology(func(*topologySettings) {})
	return g
}

func (g *genericDeployment) writeBaseFile(name string, text []byte) {
	g.t.Helper()
	if err := os.WriteFile(filepath.Join(g.dir, "base", name), text, 0o600); err != nil {
		g.t.Fatal(err)
	}
}

// writeKustomization lists all manifests of the base, and appends change.
func (g *genericDeployment) writeKustomization(change string) {
	g.t.Helper()
	files, err := filepath.Glob(filepath.Join(g.dir, "base", "*.yaml"))
	if err != nil {
		g.t.Fatal(err)
	}
	text := "resources:\n"
	for _, file := range files {
		if name := filepath.Base(file); name != "kustomization.yaml" {
			text += "- " + name + "\n"
		}
	}
	g.writeBaseFile("kustomization.yaml", []byte(text+change))
}

func (g *genericDeployment) writeTopology(change func(*topologySettings)) {
	g.t.Helper()
	change(&g.settings)
	var text bytes.Buffer
	err := template.Must(template.New("topology").Parse(genericTopologyTemplate)).Execute(&text, struct {
		topologySettings
		Repository, Model, Pool string
	}{g.settings, g.example.image, g.example.model, g.example.pool})
	if err == nil {
		err = os.WriteFile(g.topologyPath(), text.Bytes(), 0o600)
	}
	if err != nil {
		g.t.Fatal(err)
	}
}

func (g *genericDeployment) replicasInUpdateOrder() []string {
	var out []string
	for _, cluster := range clusterNames {
		for ordinal := g.settings.Replicas[cluster] - 1; ordinal >= 0; ordinal-- {
			out = append(out, cluster+"/"+g.example.pool+"-"+strconv.Itoa(ordinal))
		}
	}
	return out
}

// waitForAllPodsReady includes the pods of Deployments, for which no step waits.
func (g *genericDeployment) waitForAllPodsReady() {
	g.t.Helper()
	err := wait.PollUntilContextTimeout(g.t.Context(), 100*time.Millisecond, waitTimeout, true, func(ctx context.Context) (bool, error) {
		for _, client := range g.sandbox.clients {
			pods, err := client.CoreV1().Pods(g.settings.Name).List(ctx, metav1.ListOptions{})
			if err != nil || slices.ContainsFunc(pods.Items, isUnreadyOrTerminating) {
				return false, err
			}
		}
		return true, nil
	})
	if err != nil {
		g.t.Fatalf("waiting until every pod of %s is ready: %v", g.settings.Name, err)
	}
}
