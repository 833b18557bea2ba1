package simulator

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"quorate.dev/quorate/regions"
)

// If every StatefulSet is deleted or scaled to zero, an apply restores the database. No replica can serve without the others, so they
// start together.
func TestApplyRecoversFromLossOfAllPods(t *testing.T) {
	t.Parallel()
	for name, removeReplicas := range map[string]func(*fakeCluster){
		"deleted": deleteAllStatefulSets,
		"scaled": func(c *fakeCluster) {
			for _, s := range c.statefulSets {
				s.updateSpec(func(n *statefulSetSpec) { n.replicas = 0 })
			}
		},
	} {
		for missing, clusters := range map[string][]string{"all": rolloutOrder, "two": {"east", "north"}} {
			t.Run(name+"/"+missing, func(t *testing.T) {
				t.Parallel()
				forEachControllerVariant(t, func(f *testSimulator) {
					removeReplicasAndApply(f, installCockroach(f), removeReplicas,
						clusters)
				})
				t.Run("static", func(t *testing.T) {
					runSimulation(t, defaultOptions(), func(f *testSimulator) {
						removeReplicasAndApply(f, installEtcd(f, nil, ""),
							removeReplicas, clusters)
					})
				})
			})
		}
	}
}

// deleteAllStatefulSets deletes a cluster's StatefulSets and their pods.
func deleteAllStatefulSets(c *fakeCluster) {
	for _, s := range c.statefulSets {
		s.updateSpec(func(n *statefulSetSpec) { n.replicas = 0 })
	}
	c.runAfter(time.Minute, func() {
		clear(c.statefulSets)
		maps.DeleteFunc(c.objects, func(ref regions.ObjectRef, _ map[string]any) bool { return ref.Kind == "StatefulSet" })
		c.recordChange()
	})
}

func (f *testSimulator) deleteStatefulSetsAndWait(clusters ...string) {
	f.mutateLocked(func() {
		for _, cluster := range clusters {
			deleteAllStatefulSets(f.clusters[cluster])
		}
	})
	time.Sleep(5 * time.Minute)
}

func removeReplicasAndApply(f *testSimulator, w testTopology, removeReplicas func(*fakeCluster), clusters []string) {
	f.t.Helper()
	f.mutateLocked(func() {
		for _, cluster := range clusters {
			removeReplicas(f.clusters[cluster])
		}
	})
	time.Sleep(5 * time.Minute)
	f.mustApply(w, "again")
	f.assertConverged(w)
}

func TestApplyRecoversDatabaseWithUnavailableRegion(t *testing.T) {
	t.Parallel()
	for name, install := range map[string]func(*testSimulator) testTopology{
		"cockroachdb": installCockroach,
		"etcd":        func(f *testSimulator) testTopology { return installEtcd(f, nil, "") },
	} {
		for _, evacuated := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/evacuated %t", name, evacuated), func(t *testing.T) {
				t.Parallel()
				runSimulation(t, defaultOptions(), func(f *testSimulator) {
					w := install(f)
					if evacuated {
						f.mustRun(f.prepareEvacuate(w, "r-east", "evacuate"))
					}
					f.mustDestroy(w, "destroy", false)
					f.mutateLocked(func() { f.clusters["east"].apiUnreachable = !evacuated })
					f.mustRun(f.prepareApply(w, "back"))
					for _, cluster := range []string{"north", "west"} {
						for name, p := range f.clusters[cluster].pods {
							if !p.isUp() {
								t.Errorf("%s of %s is not up", name, cluster)
							}
						}
						if running := len(f.clusters[cluster].pods); running != w.replicas[cluster] {
							t.Errorf("%s has %d replicas", cluster, running)
						}
					}
				})
			})
		}
	}
}
