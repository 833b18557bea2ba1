package simulator

import (
	"compress/gzip"
	"io"
	"os"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// savedPlanCasesAt15f7125 together cover every step kind that a plan saved by that commit can have.
func savedPlanCasesAt15f7125() []commandCase {
	small := func(w testTopology) testTopology {
		w.replicas = map[string]int{"east": 2, "west": 2, "north": 1}
		return w
	}
	withLateFinalize := func(image string) testTopology {
		w := small(cockroachTopology(image))
		w.edit = func(t *regions.Topology) { t.Spec.Rollout.FinalizeAfter = "72h" }
		return w
	}
	installed := func(w testTopology) func(*testSimulator) { return func(f *testSimulator) { f.mustApply(w, "install") } }
	nothing := func(*testSimulator) {}
	return []commandCase{
		{name: "install-inside", setup: nothing, target: cockroachWithInClusterDNS(imageV1)},
		{name: "install-with-certificates", setup: nothing, target: withBuiltinTLS(small(cockroachTopology(imageV1)))},
		{name: "upgrade", setup: installed(withLateFinalize(cockroachV25Image)), target: withLateFinalize(cockroachV26Image)},
		{
			name: "finalize", setup: installed(small(cockroachTopology(cockroachV25Image))),
			target: small(cockroachTopology(cockroachV26Image)),
		},
		{name: "without-name-servers", setup: installed(cockroachWithInClusterDNS(imageV1)), target: small(cockroachTopology(imageV1))},
		{
			name: "corrected", setup: func(f *testSimulator) { _ = f.runApply(small(cockroachTopology(imageBroken)), "bad") },
			target: small(cockroachTopology(imageV3)),
		},
	}
}

// Plans that commit 15f7125 saved against the same clusters are still accepted, and reach the same state.
func TestPlansSavedByCommit15f7125StillRun(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, k := range savedPlanCasesAt15f7125() {
		saved := readSavedPlan(t, "testdata/saved/"+k.name+".json.gz")
		for _, s := range saved.Steps {
			seen[string(s.Kind)+s.Payload.Hook] = true
		}
		opts := defaultOptions()
		opts.seed = 1
		runSimulation(t, opts, func(f *testSimulator) {
			k.setup(f)
			f.mustResumeSavedPlan(k.target, saved, "former")
			f.assertConverged(k.target)
		})
	}
	// These step kinds are not in those plans. They are unused, belong to commands other than apply or to a stale plan, or are newer.
	never := []string{
		"hookclusterID", "discard", "hookowner", "switchover", "hookleaderRegions",
		"dns", "approve", "fault", "heal", "stop", "erase", "leave", "restart", "hookevacuated", "hookrestored", "hookrebuilt",
		"hookdisarm", "grow", "remount", "remake",
		"hookrestart", "hookrestarted", "hook", "list", "join", "remove", "recall", "shrink", "give-up", "disk",
		"drop-tombstone", "expel", "withdraw", "forget", "reach", "hookplacement", "hookreload", "hookscaleIn",
		"restore", "stage", "halt", "detach", "attach", "relock", "hookacceptID", "drain", "stop-member", "hookapproveProfile",
		"create-load-balancers", "update-load-balancer", "switch-dns", "delete-load-balancers",
		"restart-server", "hookconfigure", "hookconfigured", "hookcheckImage", "hooksecret", "hookbackup", "hookpromote", "hookscripts",
		"hookcheckRepository", "hookproxies", "hookimport", "hookwebhook", "hookaccounts", "restart-pod", "hookscheduleTokens",
	}
	for _, kind := range planner.AllTraits() {
		if name := string(kind.Kind) + kind.Hook; !seen[name] && !slices.Contains(never, name) {
			t.Errorf("no saved plan has a step of kind %s", name)
		}
	}
}

// These plans' topologies omit membership, and their overlays have a static member list.
func TestSavedPlanThatADefaultChangesIsStale(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		withTLS := minimalEtcd().withImage(etcdImageV2).withEdit(withBuiltinTLS(minimalEtcd()).edit)
		for name, w := range map[string]testTopology{"static-install": minimalEtcd(), "94c3d5b9/etcd-tls-update": withTLS} {
			drift := readSavedPlan(t, "testdata/saved/"+name+".json.gz").OfflineDrift(f.observeInput(w, "former"))
			assert.Assert(t, len(drift) == 3 && drift[0].Code == "rendered", "%s: %v", name, drift)
		}
	})
}

func readSavedPlan(t *testing.T, name string) *planner.SavedPlan {
	t.Helper()
	file, err := os.Open(name)
	assert.NilError(t, err)
	defer func() { _ = file.Close() }()
	decompressed, err := gzip.NewReader(file)
	assert.NilError(t, err)
	data, err := io.ReadAll(decompressed)
	assert.NilError(t, err)
	saved, err := planner.DecodeSaved(data)
	assert.NilError(t, err)
	return saved
}
