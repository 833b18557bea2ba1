package fleet

import (
	"math"
	"testing"
	"time"

	"quorate.dev/quorate/regions"
)

// Anyone with write access to one namespace can forge the epoch and the voters in its Lease, StatefulSets and state ConfigMap. That
// blocks neither this run nor later ones.
func TestOneClusterLiesAboutTheLock(t *testing.T) {
	t.Parallel()
	for name, lie := range map[string]regions.Term{
		"maximum epoch":  {Epoch: math.MaxInt},
		"high epoch":     {Epoch: math.MaxInt / 4},
		"the only voter": {Epoch: 99, Electorate: regions.Electorate{Epoch: 99, Version: 1, Voters: []string{"west"}}},
		"unknown voters": {Epoch: 99, Electorate: regions.Electorate{Epoch: 99, Version: 1, Voters: []string{"ghost", "phantom"}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, defaults(), func(f *fleet) {
				installed(f)
				liar := f.clusters["west"]
				for _, want := range []wanted{want(imageTwo), want(imageThree)} {
					liar.term, liar.record.Epoch = lie, lie.Epoch
					for _, set := range liar.sets {
						set.epoch = lie.Epoch
					}
					f.mustApply(want, "lied to")
					f.settled(want)
				}
			})
		})
	}
}

// Holding the Lease of any one cluster indefinitely does not block a run. Holding a majority of the Leases does.
func TestOneClusterIsNeverUnlocked(t *testing.T) {
	t.Parallel()
	for _, squatted := range [][]string{{"east"}, {"north"}, {"west"}, {"east", "west"}} {
		simulate(t, defaults(), func(f *fleet) {
			installed(f)
			two := want(imageTwo)
			c := f.prepare(two, "update")
			ended := make(chan struct{})
			go func() {
				for {
					f.do(func() {
						for _, cluster := range squatted {
							f.clusters[cluster].lease = lease{holder: "squatter", renewed: f.now(), ttl: leaseTTL}
						}
					})
					select {
					case <-ended:
						return
					case <-time.After(time.Second):
					}
				}
			}()
			err := c.execute()
			close(ended)
			if (err == nil) != (len(squatted) == 1) {
				t.Errorf("the Leases of %v are held by others: the run ended with %v", squatted, err)
			}
		})
	}
}
