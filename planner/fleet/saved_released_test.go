package fleet

import (
	"testing"
)

// releasedKinds are the changes whose plans are in testdata/saved/94c3d5b9. They cover the step kinds that commit 15f7125 did not have.
func releasedKinds() []kind {
	three, five := threeMembers(), fiveMembers()
	return []kind{
		change("decommission", sevenNodes(), fiveNodes(), 2),
		change("three-to-five", three, five, 0),
		change("five-to-three", five, three, 2),
		{name: "etcd-tls-update", prepared: func(f *fleet) { f.mustApply(secured(three), "install") }, wanted: secured(three).at(etcdTwo)},
		southLeaves("cluster-removal", fiveNodes(), 1),
		resizes("expansion", whileMounted, fiveNodes(), fiveNodes().sized("2Gi"), 0),
	}
}

// Plans that commit 94c3d5b9 saved against running clusters are still accepted, and reach the same state.
func TestReleasedPlansRun(t *testing.T) {
	t.Parallel()
	for _, k := range releasedKinds() {
		t.Run(k.name, func(t *testing.T) {
			opts := defaults()
			opts.seed = 1
			simulate(t, opts, func(f *fleet) {
				k.prepared(f)
				f.goOnWith(k.wanted, readSaved(t, "testdata/saved/94c3d5b9/"+k.name+".json.gz"), "released")
				f.settled(k.wanted)
			})
		})
	}
}
