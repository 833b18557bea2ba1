package fleet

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

// savedKinds together cover every step kind that a plan saved by that commit can have.
func savedKinds() []kind {
	small := func(w wanted) wanted {
		w.replicas = map[string]int{"east": 2, "west": 2, "north": 1}
		return w
	}
	patient := func(image string) wanted {
		w := small(want(image))
		w.edit = func(t *regions.Topology) { t.Spec.Rollout.FinalizeAfter = "72h" }
		return w
	}
	installed := func(w wanted) func(*fleet) { return func(f *fleet) { f.mustApply(w, "install") } }
	nothing := func(*fleet) {}
	return []kind{
		{name: "install-inside", prepared: nothing, wanted: wantInside(imageOne)},
		{name: "install-with-certificates", prepared: nothing, wanted: secured(small(want(imageOne)))},
		{name: "static-install", prepared: nothing, wanted: wantEtcd(etcdOne)},
		{name: "upgrade", prepared: installed(patient(releaseOne)), wanted: patient(releaseTwo)},
		{name: "finalize", prepared: installed(small(want(releaseOne))), wanted: small(want(releaseTwo))},
		{name: "without-name-servers", prepared: installed(wantInside(imageOne)), wanted: small(want(imageOne))},
		{name: "corrected", prepared: func(f *fleet) { _ = f.apply(small(want(imageBad)), "bad") }, wanted: small(want(imageThree))},
	}
}

// Plans that commit 15f7125 saved against the same clusters are still accepted, and reach the same state.
func TestPlansOfTheFormerVersionRun(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, k := range savedKinds() {
		saved := readSaved(t, "testdata/saved/"+k.name+".json.gz")
		for _, s := range saved.Steps {
			seen[string(s.Kind)+s.Payload.Hook] = true
		}
		opts := defaults()
		opts.seed = 1
		simulate(t, opts, func(f *fleet) {
			k.prepared(f)
			f.goOnWith(k.wanted, saved, "former")
			f.settled(k.wanted)
		})
	}
	// These step kinds are not in those plans. They are unused, belong to commands other than apply, or are newer.
	never := []string{
		"discard",
		"dns", "approve", "fault", "heal", "stop", "erase", "leave", "restart", "hookevacuated", "hookrestored", "hookrebuilt",
		"hookdisarm", "grow", "remount", "remake",
		"hookrestart", "hookrestarted", "hook", "list", "join", "remove", "recall", "shrink", "give-up", "disk",
		"expel", "withdraw", "forget", "reach", "hookplacement", "hookreload", "hookscaleIn",
	}
	for _, kind := range planner.AllTraits() {
		if name := string(kind.Kind) + kind.Hook; !seen[name] && !slices.Contains(never, name) {
			t.Errorf("no saved plan has a step of kind %s", name)
		}
	}
}

func readSaved(t *testing.T, name string) *planner.Saved {
	t.Helper()
	file, err := os.Open(name)
	assert.NilError(t, err)
	defer func() { _ = file.Close() }()
	packed, err := gzip.NewReader(file)
	assert.NilError(t, err)
	data, err := io.ReadAll(packed)
	assert.NilError(t, err)
	saved, err := planner.DecodeSaved(data)
	assert.NilError(t, err)
	return saved
}
