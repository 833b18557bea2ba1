package session

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const (
	storeTopology = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: ./profile
  base: ./base
  image: db:v1.2.0
  dns: {zone: db.example.com, authorities: ["127.0.0.1:5399"]}
  regions: [{name: a, clusters: [{name: one, replicas: 3, zones: [a1]}]}]
`
	storeProfile = `apiVersion: quorate.dev/v1alpha1
kind: Profile
name: db
model: quorum-group
hooks: {healthCheck: {tables: [{name: health, argv: [sh, /scripts/check]}]}}
upgrade: {version: {argv: [dbctl, version], value: (.+)}}
`
	storeKustomization = "resources: [db.yaml, extra.yaml]\nconfigMapGenerator: [{name: scripts, files: [check=bin/health.sh]}]\n"
	storeManifests     = `{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {clusterIP: None, selector: {app: db}, ports: [{port: 1}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers: [{name: db, image: db, args: [], volumeMounts: [{name: data, mountPath: /data}, {name: scripts, mountPath: /scripts}]}]
      volumes: [{name: scripts, configMap: {name: scripts}}]
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
`
)

// storeFiles returns the files of storeTopology, followed by those that replace them.
func storeFiles(replacements ...string) []string {
	return append([]string{
		"profile/profile.yaml", storeProfile, "base/kustomization.yaml", storeKustomization, "base/db.yaml", storeManifests,
		"base/extra.yaml", "", "base/bin/health.sh", "dbctl ping\n",
	}, replacements...)
}

func TestCertainFaultIsRefusedOnlyIfNew(t *testing.T) {
	etcd := topologyWithPatches("etcd")
	balanced := etcd + "  helperImage: quorate:v1\n  network: {mode: loadBalancer, loadBalancer: {preset: azure, annotations: {}}}\n"
	upgrade := strings.NewReplacer("v1.2.0", "v1.2.1", "v3.6.16", "v3.6.17")
	for _, c := range []struct {
		code, location, good, bad string
		files                     []string
	}{
		{
			"profile-command", "profile.yaml:5", storeTopology, storeTopology,
			[]string{"profile/profile.yaml", strings.Replace(storeProfile, "sh, /scripts/check", "sh, -c, echo, ping", 1)},
		},
		{load.CodeScriptEncoding, "bin/health.sh", storeTopology, storeTopology, []string{"base/bin/health.sh", "dbctl ping\r\n"}},
		{load.CodeInvalidArgument, "topology.yaml:14", etcd, topologyWithPatches("etcd", addArgPatch("--enable-v2")), nil},
		{load.CodeInvalidArgument, "--old", storeTopology, storeTopology, []string{
			"base/db.yaml", strings.Replace(storeManifests, "args: []", "command: [sh, -c, 'exec db --old']", 1), "profile/profile.yaml",
			storeProfile + "commandLine: {start: 'db( |$)', checks: {versions: [v1.2], flags: [{removedIn: v1.1, names: [--old]}]}}\n",
		}},
		{
			load.CodeLoadBalancerAnnotation, "azure-load-balancer-internal", balanced,
			strings.Replace(balanced, "{}", "{service.beta.kubernetes.io/azure-load-balancer-internal: 'True'}", 1), nil,
		},
	} {
		t.Run(c.code, func(t *testing.T) {
			good, bad := mustBuildDeployment(t, c.good, storeFiles()...), mustBuildDeployment(t, c.bad, storeFiles(c.files...)...)
			hasCode := func(p regions.Problem) bool { return p.Code == c.code && p.Line > 1 }
			assert.Equal(t, len(lists.Filter(good.Problems, hasCode)), 0)
			assert.Equal(t, len(lists.Filter(bad.Problems.Warnings(), hasCode)), 1)
			assertRefusals(t, installationPlan(bad), c.code)
			change := planner.Build(simulateDeployed(t, good).Observe(bad.OfflinePlanInput()))
			assertRefusals(t, change, c.code)
			assert.Assert(t, strings.Contains(change.Refusals[0].Message, c.location), change.Refusals[0].Message)

			running := simulateDeployed(t, bad)
			assertRefusals(t, planner.Build(running.Observe(good.OfflinePlanInput())))
			files := storeFiles(c.files...)
			for i := range files { // unrelated changes of the profile and the scripts' ConfigMap
				files[i] = strings.NewReplacer("tables: [", "tables: [{name: first, argv: [dbctl]}, ",
					"files: [", "literals: [a=b], files: [").Replace(files[i])
			}
			update := planner.Build(running.Observe(mustBuildDeployment(t, upgrade.Replace(c.bad), files...).OfflinePlanInput()))
			assertRefusals(t, update)
			assert.Assert(t, strings.Contains(strings.Join(update.Notes, " "), "["+c.code+"]"), "%v", update.Notes)
		})
	}
}

func TestFaultyScriptMustBeFixedWhenItChanges(t *testing.T) {
	build := func(script string) *Deployment {
		return mustBuildDeployment(t, storeTopology, storeFiles("base/bin/health.sh", script)...)
	}
	running := simulateDeployed(t, build("dbctl ping\necho ok\r\n"))
	assertRefusals(t, planner.Build(running.Observe(build("dbctl ping\r\necho ok\r\n").OfflinePlanInput())), load.CodeScriptEncoding)
}

func TestInstallationPlanHasExpandedAnnotations(t *testing.T) {
	plan := installationPlan(mustBuildDeployment(t, topologyWithPatches("etcd")+"  helperImage: quorate:v1\n"+
		"  network: {mode: loadBalancer, loadBalancer: {preset: none, annotations: {owner: '{cluster}-{pod}'}}}\n"))
	assert.DeepEqual(t, plan.LoadBalancers.Changes[0].Fields,
		[]planner.FieldChange{{Path: "metadata.annotations.owner", After: "one-db-0"}})
}

func TestPeerInAnotherNamespaceIsReportedForSingleCluster(t *testing.T) {
	for namespace, want := range map[string]int{"default": 1, "data": 0} {
		d := mustBuildDeployment(t, storeTopology+"  namespace: data\n", storeFiles("base/db.yaml",
			strings.Replace(storeManifests, "args: []", "args: [--join=db-0.db."+namespace+".svc.cluster.local]", 1))...)
		assert.Equal(t, len(lists.Filter(d.Problems, func(p regions.Problem) bool { return strings.Contains(p.Code, "peer") })), want)
	}
}

const componentHeader = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n"

func TestDocumentThatIsNoObjectGetsOneError(t *testing.T) {
	const object = "{apiVersion: v1, kind: ConfigMap, metadata: {name: extra}}\n"
	for text, line := range map[string]int{
		"Pulled: example.com/db:1\nDigest: sha256:00\n---\n" + object:          1,
		"NAME: db\nREVISION: 1\nMANIFEST:\n---\n" + object + "NOTES:\na: b: c": 1,
		object + "---\n# values\npassword: hunter2\n":                          4,
		object + "---\nhunter2\n":                                              3,
		"- " + object:                                                          1,
		"apiVersion: v1\nKind: Secret\nstringData: {a: hunter2}\n":             1,
		"kind: ConfigMap\nmetadata: {name: extra}\n":                           1,
		"apiVersion: v1\nkind: List\nitems:\n- " + object + "- {a: b}\n":       5,
		"Release \"db\" has been upgraded.\nNAME: db\n---\n" + object:          1,
		"---\n" + storeTopology:                                                2,
		componentHeader:                                                        1,

		"---\n# Source: empty.yaml\n---\n{}\n---\nnull\n---\n" + object: 0,
		"apiVersion: v1\nkind: List\nitems: []\n":                       0,
	} {
		_, inBase := buildDeployment(t, storeTopology, storeFiles("base/extra.yaml", text)...)
		_, inComponent := buildDeployment(t, topologyWithPatches("etcd")+"  components: [./part]\n", "part/extra.yaml", text,
			"part/kustomization.yaml", componentHeader+"resources: [extra.yaml]\n")
		for _, err := range []error{inBase, inComponent} {
			message := describeBuildError(err)
			isLocated := strings.Count(message, "extra.yaml") == 1 && strings.Contains(message, fmt.Sprintf("extra.yaml:%d:", line))
			assert.Check(t, line == 0 && err == nil || isLocated && !strings.Contains(message, "hunter2"), "%q: %s", text, message)
		}
	}
}

func describeBuildError(err error) string {
	if invalid, ok := errors.AsType[InvalidTopologyError](err); ok {
		return invalid.Problems.Error()
	}
	return fmt.Sprint(err)
}

func TestAliasesAreLimitedInEveryFile(t *testing.T) {
	object := func(name string, aliases int) string {
		return "apiVersion: v1\nkind: Service\nmetadata: {name: " + name + "}\na: &a " + strings.Repeat("x", 10_000) + "\nb: [" +
			strings.Repeat("*a,", aliases) + "]\n"
	}
	large := object("db", 300)
	inline := "patches: [{patch: " + strconv.Quote(large) + "}]\n"
	base := func(more string) []string {
		return []string{"base/kustomization.yaml", storeKustomization + more, "base/large.yaml", large}
	}
	for name, c := range map[string]struct {
		topology string
		files    []string
	}{
		"topology":       {large, nil},
		"inline patch":   {"  " + inline, nil},
		"patch file":     {"  patches: [{path: large.yaml}]\n", []string{"large.yaml", large}},
		"component":      {"  components: [./part]\n", []string{"part/kustomization.yaml", componentHeader + inline}},
		"manifest":       {"", []string{"base/extra.yaml", large}},
		"two manifests":  {"", []string{"base/extra.yaml", object("a", 150), "base/db.yaml", storeManifests + "---\n" + object("b", 150)}},
		"kustomization":  {"", base(inline)},
		"replacements":   {"", base("replacements: [{path: large.yaml}]\n")},
		"plugin's patch": {"", base(`transformers: ["{apiVersion: builtin, kind: PatchTransformer, metadata: {name: p}, path: large.yaml}"]`)},
	} {
		_, err := buildDeployment(t, storeTopology+c.topology, storeFiles(c.files...)...)
		assert.Check(t, strings.Contains(describeBuildError(err), yamlnode.Message), "%s: %.300s", name, describeBuildError(err))
	}
	mustBuildDeployment(t, storeTopology, storeFiles(append(base("secretGenerator: [{name: data, files: [large.yaml]}]\n"),
		"base/unused.yaml", large)...)...)
}

func TestSimulatedVersionChangesAgreeForEveryImageReference(t *testing.T) {
	digest := func(version string) string { return fmt.Sprintf("@sha256:%x", sha256.Sum256([]byte(version))) }
	tagged := func(version string) string { return ":v" + version }
	pinned := func(version string) string { return ":" + version + "-fips" + digest(version) }
	custom := func(version string) string { return ":build-" + version }
	for _, db := range sampling.Subset(t, 1, [][3]string{
		{topologyWithPatches("etcd"), "3.6.16", "3.7.3"},
		{withSingleCluster(topologyWithPatches("cockroachdb")), "25.4.1", "26.2.0"},
		{storeTopology, "1.2.0", "1.3.0"},
	}) {
		build := func(reference string) *Deployment {
			return mustBuildDeployment(t, strings.Replace(db[0], tagged(db[1]), reference, 1), storeFiles()...)
		}
		for _, c := range []struct {
			from, to  func(string) string
			downgrade []string
		}{{pinned, pinned, []string{"finalized"}}, {digest, custom, nil}, {tagged, digest, nil}, {digest, tagged, nil}} {
			before := build(c.from(db[1]))
			clusters := simulateDeployed(t, before)
			run := func(d *Deployment) {
				in := clusters.Observe(d.OfflinePlanInput())
				plan := planner.Build(in)
				assertRefusals(t, plan)
				assert.NilError(t, clusters.Run(t.Context(), in, plan, "run", func(rollout.Event) {}), d.Topology.Spec.Image)
			}
			run(build(c.to(db[2])))
			assertRefusals(t, planner.Build(clusters.Observe(before.OfflinePlanInput())), c.downgrade...)
			if c.downgrade != nil { // as for a saved plan, which the real database has accepted
				simulator.AssumeDataIsReadable(clusters, before.OfflinePlanInput())
				run(before)
			}
		}
	}
}
