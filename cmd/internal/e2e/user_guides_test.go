package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/guides"
	"quorate.dev/quorate/cmd/internal/e2e/variants"
)

// guidePages returns the guides in the order in which they run. The container tests run the general ones with PostgreSQL too.
func guidePages() []guides.Page {
	return slices.Concat([]guides.Page{
		{Name: "quickstart", Setup: "true"},
		{Name: "first-deployment", Setup: "true", Irreversible: true, Replacements: []string{
			"profile test", "profile test --dry-run", // takes minutes; see TestProfileTestOfCockroachDB
			probeImageFlag, "",
		}},
	}, guides.Changes(), guides.Operations(), []guides.Page{
		{Name: "own-manifests", Setup: "mkdir base && echo 'resources: [store.yaml]' > base/kustomization.yaml", ExampleFiles: true},
		{Name: "adopting", Setup: unmanagedInstallScript, Replacements: []string{authorityFlag, ""}},
	})
}

// These flags do not work in a sandbox, which serves DNS itself and whose pods have no network.
const (
	authorityFlag  = " --dns-authority 10.0.0.53:53"
	probeImageFlag = " --probe-image registry.example.com/quorate:v1.0.0"
)

// singleClusterInstallScript installs CockroachDB from manifests modelled on the vendor's.
const singleClusterInstallScript = `kubectl --context usw1 create namespace bank &&
kubectl --context usw1 apply -n bank -f ~/one-cluster.yaml &&
until kubectl --context usw1 -n bank exec cockroachdb-0 -- cockroach init --insecure --host=localhost; do sleep 0.2; done &&
kubectl --context usw1 -n bank rollout status statefulset cockroachdb`

// unmanagedInstallScript replaces quorate's deployment with a database for which quorate has no profile.
const unmanagedInstallScript = `for c in usw1 use1 euw1; do
kubectl --context $c delete namespace bank && kubectl --context $c create namespace bank && kubectl --context $c apply -n bank -f - <<'END'
{apiVersion: v1, kind: Service, metadata: {name: bank}, spec: {clusterIP: None, selector: {app: bank}, ports: [{name: db, port: 7000}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: bank}
spec:
  serviceName: bank
  replicas: 2
  selector: {matchLabels: {app: bank}}
  template:
    metadata: {labels: {app: bank}}
    spec: {containers: [{name: db, image: "registry.example.com/db:v1", ports: [{name: db, containerPort: 7000}]}]}
END
kubectl --context $c -n bank rollout status statefulset bank; done`

// This is the longest test, so it should start first. Go resumes parallel tests in reverse order, so the name of this file sorts last.
func TestGuideCommandsRunAsWritten(t *testing.T) {
	t.Parallel()
	assertAllGuidesCovered(t)
	newGuideRunner(t, sharedSandbox(t, "gate-on")).Run(t, guidePages()...)
	if variants.All { // its database reuses the names of the others. TestRegionExpansion covers it without three more control planes
		newGuideRunner(t, sharedSandbox(t, "typed-multi-region")).Run(t, guides.Page{
			Name: "multi-region", Setup: singleClusterInstallScript,
			Replacements: []string{authorityFlag, "", probeImageFlag, " --skip-probe"},
		})
	}
}

func assertAllGuidesCovered(t *testing.T) {
	t.Helper()
	for name, text := range guides.Read(t) {
		isRun := slices.ContainsFunc(guidePages(), func(p guides.Page) bool { return p.Name == name }) || name == "multi-region" ||
			slices.Contains([]string{ // these need the real database, so the container tests run their commands
				"postgres", "postgres-endpoints", "postgres-import", "postgres-logical-replication", "postgres-major-upgrade",
				"postgres-read-replicas", "postgres-roles",
			}, name)
		assert.Check(t, isRun || !strings.Contains(text, "```sh\n"), "%s has untested commands: add it to package guides", name)
	}
}

func newGuideRunner(t *testing.T, h *sandboxHandle) *guides.Runner {
	t.Helper()
	h.registerDeploymentName(t, "bank")
	r := guides.NewRunner(t, guides.Sandbox{
		Quorate: testEnv.quorate, Kubeconfig: h.kubeconfig, Clients: h.clients, Database: "CockroachDB", Pause: "200ms",
		Replacements: []string{"s/patroni:17.12/patroni:17.13/", "s/v25.4.18/v25.4.19/"},
	})
	manifests, err := os.ReadFile("testdata/adopt/one-cluster.yaml")
	assert.NilError(t, err)
	plain := strings.NewReplacer(append([]string{"NAMESPACE", "bank"}, disableTLSEdits...)...).Replace(string(manifests))
	assert.NilError(t, os.WriteFile(filepath.Join(r.Home, "one-cluster.yaml"), []byte(plain), 0o600))
	return r
}
