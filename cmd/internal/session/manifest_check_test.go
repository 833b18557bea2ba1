package session

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const (
	podSpecPath        = "/spec/template/spec"
	firstContainerPath = podSpecPath + "/containers/0"
	// firstPatchLine is the line of spec.patches[0] in the result of topologyWithPatches.
	firstPatchLine = 14
)

// topologyWithPatches returns a topology with three replicas in each of three regions, or one for etcd.
func topologyWithPatches(profile string, patches ...string) string {
	image, replicas := "cockroachdb/cockroach:v25.4.1", 3
	if profile == "etcd" {
		image, replicas = "quay.io/coreos/etcd:v3.6.16", 1
	}
	text := fmt.Sprintf(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: %s
  image: %s
  storage: {size: 100Gi, className: fast}
  resources: {requests: {cpu: 2, memory: 4Gi}}
  tls: {mode: disabled}
  dns: {zone: db.example.com, authorities: ["127.0.0.1:5399"]}
  regions: [{name: a, clusters: [{name: one, replicas: %[3]d, zones: [a1, a2, a3]}]},
    {name: b, clusters: [{name: two, replicas: %[3]d, zones: [b1, b2, b3]}]}, {name: c, clusters: [{name: three, replicas: %[3]d, zones: [c1, c2, c3]}]}]
`, profile, image, replicas)
	if len(patches) > 0 {
		text += "  patches:\n"
	}
	for _, patch := range patches {
		text += fmt.Sprintf("    - {target: {kind: StatefulSet}, patch: %q}\n", patch)
	}
	return text
}

func jsonPatchAdd(path, value string) string {
	return "- {op: add, path: " + path + ", value: " + value + "}\n"
}

func addArgPatch(arg string) string { return jsonPatchAdd(firstContainerPath+"/args/-", "'"+arg+"'") }

func addEnvPatch(name, value string) string {
	return jsonPatchAdd(firstContainerPath+"/env/-", "{name: "+name+", value: '"+value+"'}")
}

func mountEmptyDirPatch(path string) string {
	return jsonPatchAdd(podSpecPath+"/volumes", "[{name: tmp, emptyDir: {}}]") +
		jsonPatchAdd(firstContainerPath+"/volumeMounts/-", "{name: tmp, mountPath: "+path+"}")
}

func statefulSetMergePatch(spec string) string {
	return "{kind: StatefulSet, metadata: {name: any}, spec: " + spec + "}"
}

func podSpecMergePatch(spec string) string {
	return statefulSetMergePatch("{template: {spec: " + spec + "}}")
}

func volumeClaimTemplatePatch(spec string) string {
	return statefulSetMergePatch("{volumeClaimTemplates: [{metadata: {name: datadir}, spec: {accessModes: [ReadWriteOnce], " + spec +
		"}}]}")
}

func refusalCodes(plan *planner.Plan) []string {
	var codes []string
	for _, r := range plan.Refusals {
		codes = append(codes, r.Code)
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

func installationPlan(d *Deployment) *planner.Plan {
	in := d.OfflinePlanInput()
	in.Offline = true
	return planner.Build(in)
}

type manifestCase struct {
	name, profile string
	patches       []string // the last one causes the fault
	code          string   // empty if there is no fault
	onlyWarns     bool
}

func dataVolumeCases() []manifestCase {
	const crdb, code = "cockroachdb", load.CodeDataNotOnPVC
	one := func(patch string) []string { return []string{patch} }
	return []manifestCase{
		{"replaced volumeMounts", crdb, one(jsonPatchAdd(firstContainerPath+"/volumeMounts", "[]")), code, false},
		{"another mountPath", crdb, one(jsonPatchAdd(firstContainerPath+"/volumeMounts/0/mountPath", "/data")), code, false},
		{
			"only a string prefix", "etcd", one(jsonPatchAdd(firstContainerPath+"/volumeMounts/0/mountPath", "/var/lib/etcd/dat")), code,
			false,
		},
		{"second store", crdb, one(addArgPatch("--store=path=/mnt/two,attrs=ssd")), code, false},
		{"second store, short flag", crdb, one(addArgPatch("-s") + addArgPatch("/mnt/two")), code, false},
		{"second store, attached value", crdb, one(addArgPatch("-s/mnt/two")), code, false},
		{"read-only mount", crdb, one(jsonPatchAdd(firstContainerPath+"/volumeMounts/0/readOnly", "true")), code, false},
		{"relative store", crdb, one(addArgPatch("--store=two")), code, false},
		{"store in memory", crdb, one(addArgPatch("--store=type=mem,size=1GiB")), code, false},
		{"WAL failover", crdb, one(mountEmptyDirPatch("/wal") + addArgPatch("--wal-failover=path=/wal")), code, false},
		{"WAL failover by variable", crdb, one(addEnvPatch("COCKROACH_WAL_FAILOVER", "path=/wal")), code, false},
		{"WAL on an emptyDir", "etcd", one(mountEmptyDirPatch("/wal") + addArgPatch("--wal-dir=/wal/files")), code, false},
		{"WAL by variable", "etcd", one(addEnvPatch("ETCD_WAL_DIR", "/wal")), code, false},
		{"emptyDir over the data", "etcd", one(mountEmptyDirPatch("/var/lib/etcd/data")), code, false},
		{"emptyDir over a part of the data", "etcd", one(mountEmptyDirPatch("/var/lib/etcd/data/member")), code, false},
		{"emptyDir elsewhere", crdb, one(mountEmptyDirPatch("/tmp")), "", false},
		{"emptyDir for logs", crdb, one(mountEmptyDirPatch("/cockroach/cockroach-data/logs")), "", false},
		{
			"trailing slash", crdb, one(jsonPatchAdd(firstContainerPath+"/volumeMounts/0/mountPath", "/cockroach/cockroach-data/")), "",
			false,
		},
		{"WAL failover among stores", crdb, one(addArgPatch("--wal-failover=among-stores")), "", false},
		{"WAL on the PVC", "etcd", one(addArgPatch("--wal-dir=/var/lib/etcd/wal")), "", false},
	}
}

func flagCases() []manifestCase {
	etcd := func(name, patch, code string) manifestCase {
		return manifestCase{name, "etcd", []string{patch}, code, false}
	}
	fromSecret := jsonPatchAdd(firstContainerPath+"/env/-", "{name: ETCD_FORCE_NEW_CLUSTER, valueFrom: {secretKeyRef: {name: s, key: k}}}")
	return []manifestCase{
		etcd("force-new-cluster", addArgPatch("--force-new-cluster"), load.CodeDestructiveFlag),
		etcd("with one dash", addArgPatch("-force-new-cluster=true"), load.CodeDestructiveFlag),
		etcd("by variable", addEnvPatch("ETCD_FORCE_NEW_CLUSTER", "1"), load.CodeDestructiveFlag),
		etcd("turned off", addArgPatch("--force-new-cluster=false"), ""),
		etcd("turned off again", addArgPatch("--force-new-cluster")+addArgPatch("--force-new-cluster=false"), ""),
		etcd("with an unknown value", fromSecret, load.CodeUnsafeFlag),
		etcd("no fsync", addArgPatch("--unsafe-no-fsync"), load.CodeUnsafeFlag),
		etcd("quota twice", addEnvPatch("ETCD_QUOTA_BACKEND_BYTES", "8589934592"), load.CodeFlagAndVariable),
		etcd("retention twice", addEnvPatch("ETCD_AUTO_COMPACTION_RETENTION", "5m"), load.CodeFlagAndVariable),
		etcd("data directory twice", addEnvPatch("ETCD_DATA_DIR", "/var/lib/etcd/data"), load.CodeFlagAndVariable),
		etcd("empty variable", addEnvPatch("ETCD_NAME", ""), load.CodeFlagAndVariable),
		etcd("variable without a flag", addEnvPatch("ETCD_LOG_LEVEL", "warn"), ""),
		etcd("quota with a unit", addArgPatch("--quota-backend-bytes=8G"), load.CodeInvalidArgument),
		etcd("duration without a unit", addEnvPatch("ETCD_GRPC_KEEPALIVE_TIMEOUT", "20"), load.CodeInvalidArgument),
		etcd("value as the next argument", addArgPatch("--snapshot-count")+addArgPatch("5000"), ""),
		{"flag by index", "etcd", []string{replaceFlag}, load.CodePatchIndexShifted, true},
		etcd("flag by index with a test", "- {op: test, path: "+firstContainerPath+"/command/1, value: --data-dir=/var/lib/etcd/data}\n"+
			"- {op: replace, path: "+firstContainerPath+"/command/1, value: --data-dir=/var/lib/etcd/data}\n", ""),
		{"flag and value as one argument", "cockroachdb", []string{addArgPatch("--cache 35%")}, load.CodeInvalidArgument, false},
		{"flag and variable where the flag wins", "cockroachdb", []string{addEnvPatch("COCKROACH_INSECURE", "true")}, "", false},
	}
}

func topologyOverrideCases() []manifestCase {
	crdb := func(name, patch, code string) manifestCase {
		return manifestCase{name, "cockroachdb", []string{patch}, code, false}
	}
	const storage, placement = load.CodeStorageOverridden, load.CodePlacementWeakened
	const zone, spread = "topology.kubernetes.io/zone", podSpecPath + "/topologySpreadConstraints"
	nodeAffinity := "{requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [%s]}]}}"
	return []manifestCase{
		crdb("replaced claim template", volumeClaimTemplatePatch("resources: {requests: {storage: 10Gi}}"), storage),
		crdb("another class", jsonPatchAdd("/spec/volumeClaimTemplates/0/spec/storageClassName", "slow"), storage),
		crdb("class by annotation",
			jsonPatchAdd("/spec/volumeClaimTemplates/0/metadata/annotations", "{volume.beta.kubernetes.io/storage-class: slow}"), storage),
		{"anti-affinity in another namespace", "etcd", []string{jsonPatchAdd(
			podSpecPath+"/affinity/podAntiAffinity/requiredDuringSchedulingIgnoredDuringExecution/0/namespaces", "[other]",
		)}, placement, true},
		crdb("equal size", volumeClaimTemplatePatch("storageClassName: fast, resources: {requests: {storage: 102400Mi}}"), ""),
		crdb("label on the claim", jsonPatchAdd("/spec/volumeClaimTemplates/0/metadata/labels", "{backup: daily}"), ""),
		// With a zone each, three replicas cannot share a node.
		{"replaced affinity", "cockroachdb", []string{jsonPatchAdd(podSpecPath+"/affinity", "{}")}, placement, true},
		{"single replicas need no spread", "etcd", []string{jsonPatchAdd(spread, "[]")}, placement, true},
		crdb("replaced zone spread", jsonPatchAdd(spread, "[]"), placement),
		crdb("best-effort zone spread", jsonPatchAdd(spread+"/0/whenUnsatisfiable", "ScheduleAnyway"), placement),
		crdb("larger skew", jsonPatchAdd(spread+"/0/maxSkew", "3"), placement),
		crdb("nodeSelector for one zone", jsonPatchAdd(podSpecPath+"/nodeSelector", "{"+zone+": a1}"), placement),
		crdb("node affinity against a zone", jsonPatchAdd(podSpecPath+"/affinity/nodeAffinity",
			fmt.Sprintf(nodeAffinity, "{key: "+zone+", operator: NotIn, values: [a1, a2]}")), placement),
		crdb("node affinity for a pool", jsonPatchAdd(podSpecPath+"/affinity/nodeAffinity",
			fmt.Sprintf(nodeAffinity, "{key: pool, operator: In, values: [db]}")), ""),
	}
}

func schemaCases() []manifestCase {
	crdb := func(name, code string, patches ...string) manifestCase {
		onlyWarns := code == load.CodePatchTargetsSidecar || code == load.CodeUndefinedVariable
		return manifestCase{name, "cockroachdb", patches, code, onlyWarns}
	}
	sidecar := podSpecMergePatch("{containers: [{name: agent, image: 'agent:1', args: [-v]}]}")
	testName := func(name string) string {
		return "- {op: test, path: " + firstContainerPath + "/name, value: " + name + "}\n"
	}
	return []manifestCase{
		crdb("misplaced field", load.CodeUnknownManifestField, jsonPatchAdd("/spec/tolerations", "[]")),
		crdb("misspelt field", load.CodeUnknownManifestField, jsonPatchAdd(firstContainerPath+"/Resources", "{}")),
		crdb("duplicate variable", load.CodeDuplicateEntry, addEnvPatch("TZ", "UTC")+addEnvPatch("TZ", "CET")),
		crdb("duplicate port", load.CodeDuplicateEntry, jsonPatchAdd(firstContainerPath+"/ports/-", "{containerPort: 8080}")),
		crdb("same port, other protocol", "", jsonPatchAdd(firstContainerPath+"/ports/-", "{containerPort: 8080, protocol: UDP}")),
		crdb("toleration effect", load.CodeInvalidEnum, jsonPatchAdd(podSpecPath+"/tolerations", "[{key: a, effect: noSchedule}]")),
		crdb("access mode", load.CodeInvalidEnum, jsonPatchAdd("/spec/volumeClaimTemplates/0/spec/accessModes", "[RWO]")),
		crdb("index after a sidecar", load.CodePatchTargetsSidecar, sidecar, addArgPatch("--cache=35%")),
		crdb("new field after a sidecar", load.CodePatchTargetsSidecar, sidecar, jsonPatchAdd(firstContainerPath+"/workingDir", "/x")),
		crdb("index before a sidecar", "", addArgPatch("--cache=35%"), sidecar),
		crdb("index with a test", "", sidecar, testName("agent")+addArgPatch("--cache=35%")),
		crdb("variable inserted first", load.CodeUndefinedVariable,
			podSpecMergePatch("{containers: [{name: cockroachdb, env: [{name: LOG, value: /$(POD_NAME)}]}]}")),
		crdb("undefined variable", load.CodeUndefinedVariable, addArgPatch("--attrs=$(RACK)")),
		crdb("variable appended", "", addEnvPatch("LOG", "/$(POD_NAME)")),
		crdb("escaped reference", "", addEnvPatch("LOG", "$$(RACK)")),
	}
}

// withSingleCluster replaces the regions of a topologyWithPatches by one cluster, which builds faster. The line numbers do not change.
func withSingleCluster(topology string) string {
	return regexp.MustCompile(`  regions: .*\n.*\n`).ReplaceAllLiteralString(topology,
		"  regions: [{name: a, clusters: [{name: one, replicas: 3, zones: [a1, a2, a3]}]}]\n  survive: {failure: zone}\n")
}

// Every fault is a warning at the line of its patch, and an installation that has it is refused with the same code.
func TestManifestWarnings(t *testing.T) {
	wide := sampling.Wide(t)
	for _, test := range slices.Concat(dataVolumeCases(), flagCases(), topologyOverrideCases(), schemaCases()) {
		t.Run(test.name, func(t *testing.T) {
			topology := topologyWithPatches(test.profile, test.patches...)
			if !wide && test.profile != "etcd" { // an etcd case needs one replica per cluster
				topology = withSingleCluster(topology)
			}
			d, err := buildDeployment(t, topology)
			assert.NilError(t, err)
			warnings, last := d.Problems.Warnings(), len(test.patches)-1
			assert.Equal(t, len(warnings) > 0, test.code != "", "%v", warnings)
			for _, w := range warnings {
				assert.Equal(t, w.Code, test.code, "%v", w)
				assert.Equal(t, w.Path, fmt.Sprintf("spec.patches[%d]", last))
				assert.Equal(t, w.Line, firstPatchLine+last)
				assert.Assert(t, w.Hint != "")
			}
			var want []string
			if test.code != "" && !test.onlyWarns {
				want = []string{test.code}
			}
			assert.DeepEqual(t, refusalCodes(installationPlan(d)), want)
		})
	}
}

const replaceFlag = "- {op: replace, path: " + firstContainerPath + "/command/6, value: --heartbeat-interval=400}\n"

func TestPatchForTheStaticMemberList(t *testing.T) {
	d, err := buildDeployment(t, topologyWithPatches("etcd", replaceFlag))
	assert.NilError(t, err)
	assert.Equal(t, d.OfflinePlanInput().ShiftedPatch, "spec.patches[0]")
	d, err = buildDeployment(t, topologyWithPatches("etcd", replaceFlag)+"  membership: dynamic\n")
	assert.NilError(t, err)
	assert.Equal(t, d.OfflinePlanInput().ShiftedPatch, "")

	broken := topologyWithPatches("etcd", addEnvPatch("TZ", "UTC"), "- {op: remove, path: "+firstContainerPath+"/env/1}\n")
	_, err = buildDeployment(t, broken)
	invalid, ok := errors.AsType[InvalidTopologyError](err)
	assert.Assert(t, ok && strings.Contains(invalid.Problems[0].Hint, "membership: static"), "%v", err)
	_, err = buildDeployment(t, broken+"  membership: static\n")
	assert.NilError(t, err)
}

func TestManifestFaultIsReportedOnceAtItsSource(t *testing.T) {
	component := "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\npatches: [{target: {kind: StatefulSet}, path: p.yaml}]\n"
	topology := topologyWithPatches("etcd", addEnvPatch("TZ", "UTC")) + "  components: [./part]\n"
	topology = strings.Replace(topology, "name: two,", "name: two, patches: [{target: {kind: StatefulSet}, path: two.yaml}],", 1)
	d, err := buildDeployment(t, topology, "part/kustomization.yaml", component, "part/p.yaml", addEnvPatch("ETCD_QUOTA_BACKEND_BYTES",
		"1"),
		"two.yaml", addArgPatch("--force-new-cluster"))
	assert.NilError(t, err)
	var got []string
	for _, w := range d.Problems.Warnings() {
		got = append(got, w.Code+" "+w.Path)
	}
	assert.DeepEqual(t, got, []string{"flag-and-variable spec.components[0]", "destructive-flag spec.regions[1].clusters[0].patches[0]"})
	assert.Assert(t, strings.Contains(d.Problems.Warnings()[0].Hint, "spec.dataQuota"))
	for _, r := range installationPlan(d).Refusals {
		assert.Assert(t, strings.Contains(r.Message, "topology.yaml:"), r.Message)
	}
}

func TestSurvivalGoalIsNotClaimedWithoutSchedulingRules(t *testing.T) {
	noSpread, noAffinity := jsonPatchAdd(podSpecPath+"/topologySpreadConstraints", "[]"), jsonPatchAdd(podSpecPath+"/affinity", "{}")
	for patch, want := range map[string]*planner.SchedulingGuarantee{
		noAffinity:            nil,
		noSpread:              {Failure: regions.FailureRegion, WhileUpdating: regions.FailureNode},
		noSpread + noAffinity: {Failure: regions.FailureRegion, WhileUpdating: regions.FailureNone},
	} {
		topology := topologyWithPatches("cockroachdb", patch)
		d, err := buildDeployment(t, topology)
		assert.NilError(t, err)
		assert.DeepEqual(t, planner.SchedulingGuaranteeOf(d.Topology, d.Desired), want)
		assert.DeepEqual(t, installationPlan(d).Goal.Guaranteed, want)
		if want != nil { // lowering the goal, as the hint suggests, avoids the refusal
			d, err = buildDeployment(t, topology+fmt.Sprintf("  survive: {failure: %s, whileUpdating: %s}\n", want.Failure,
				want.WhileUpdating))
			assert.NilError(t, err)
			assert.Equal(t, len(installationPlan(d).Refusals), 0)
		}
	}
}

// The patch that is suggested for an unknown topology field can be pasted, and causes no warning.
func TestPatchesInHintsWork(t *testing.T) {
	for field, value := range map[string]string{
		"extraArgs": "--cache=35%", "env": "[{name: TZ, value: UTC}]", "podAnnotations": "{a: b}",
		"livenessProbe": "{exec: {command: [UTC]}}",
		"affinity":      "{nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 77}]}}",
	} {
		_, problems := load.Parse([]byte(topologyWithPatches("cockroachdb")+"  "+field+": x\n"), "topology.yaml")
		_, patches, _ := strings.Cut(problems.Errors()[0].Hint, "patches: ")
		plain, err := buildDeployment(t, topologyWithPatches("cockroachdb"))
		assert.NilError(t, err)
		d, err := buildDeployment(t, topologyWithPatches("cockroachdb")+"  patches: "+strings.Replace(patches, "…", value, 1)+"\n")
		assert.NilError(t, err, field)
		assert.Equal(t, len(d.Problems.Warnings()), 0, "%v", d.Problems)
		assert.Assert(t, planner.StatefulSetsDigest(d.Desired) != planner.StatefulSetsDigest(plain.Desired), field)
	}
}

func TestExamplesAndReleasedTopologiesHaveNoManifestWarnings(t *testing.T) {
	examples, _ := filepath.Glob("../../../docs/examples/*/topology.yaml")
	profiles, _ := filepath.Glob("../../../docs/examples/profiles/*/topology.yaml")
	released, _ := filepath.Glob("../cli/testdata/released/*.yaml")
	assert.Assert(t, len(examples) > 0 && len(profiles) > 0 && len(released) > 0)
	for _, file := range sampling.Subset(t, 4, slices.Concat(examples, profiles, released)) {
		d, err := (&Session{File: filepath.Join(copyOutOfWorkTree(t, filepath.Dir(file)), filepath.Base(file))}).LoadDeployment(t.Context())
		assert.NilError(t, err)
		assert.Check(t, len(d.findings) == 0, "%s: %v", file, d.findings)
		if !slices.Contains(released, file) {
			warnings := manifest.CheckCrossCluster(d.Topology, d.Desired)
			assert.Check(t, len(warnings) == 0, "%s: %v", file, warnings)
		}
	}
}

// copyOutOfWorkTree copies a directory of the repository to a temporary one. Loading a topology in place looks for .git, whose
// modification time then invalidates Go's test cache.
func copyOutOfWorkTree(t *testing.T, dir string) string {
	t.Helper()
	copied := t.TempDir()
	assert.NilError(t, os.CopyFS(copied, os.DirFS(dir)))
	return copied
}
