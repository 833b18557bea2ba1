package simulator

import (
	"math"
	"testing"
	"time"

	"quorate.dev/quorate/regions"
)

// Anyone with write access to one namespace can forge the epoch and the voters in its Lease, StatefulSets and state ConfigMap. That
// blocks neither this run nor later ones.
func TestForgedLockTermInOneCluster(t *testing.T) {
	t.Parallel()
	for name, forged := range map[string]regions.Term{
		"maximum epoch":  {Epoch: math.MaxInt},
		"high epoch":     {Epoch: math.MaxInt / 4},
		"the only voter": {Epoch: 99, Quorum: regions.LockQuorum{Epoch: 99, Version: 1, Voters: []string{"west"}}},
		"unknown voters": {Epoch: 99, Quorum: regions.LockQuorum{Epoch: 99, Version: 1, Voters: []string{"ghost", "phantom"}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				installCockroach(f)
				untrusted := f.clusters["west"]
				for _, want := range []testTopology{cockroachTopology(imageV2), cockroachTopology(imageV3)} {
					untrusted.term, untrusted.stateConfigMap.Epoch = forged, forged.Epoch
					for _, set := range untrusted.statefulSets {
						set.epoch = forged.Epoch
					}
					f.mustApply(want, "lied to")
					f.assertConverged(want)
				}
			})
		})
	}
}

// Holding the Lease of any one cluster indefinitely does not block a run. Holding a majority of the Leases does.
func TestLockNeedsOnlyMajorityOfClusters(t *testing.T) {
	t.Parallel()
	for _, heldClusters := range [][]string{{"east"}, {"north"}, {"west"}, {"east", "west"}} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			installCockroach(f)
			two := cockroachTopology(imageV2)
			c := f.prepareApply(two, "update")
			ended := make(chan struct{})
			go func() {
				for {
					f.mutateLocked(func() {
						for _, cluster := range heldClusters {
							f.clusters[cluster].lease = fakeLease{holder: "squatter", renewed: f.now(), ttl: defaultLeaseTTL}
						}
					})
					select {
					case <-ended:
						return
					case <-time.After(time.Second):
					}
				}
			}()
			err := c.executePlan()
			close(ended)
			if (err == nil) != (len(heldClusters) == 1) {
				t.Errorf("the Leases of %v are held by others: the run ended with %v", heldClusters, err)
			}
		})
	}
}
