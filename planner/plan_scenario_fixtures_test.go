package planner_test

import (
	"fmt"
	"maps"
	"testing"

	"quorate.dev/quorate/regions"
)

// installedDeployment returns a deployment in steady state that runs template A.
func installedDeployment(f testingT, t *regions.Topology) *fakeDeployment {
	f.Helper()
	w := newFakeDeployment(f, t, "A")
	w.runPlan(w.buildPlan())
	return w
}

// newInterruptedInstall returns a deployment whose first installation crashed after the given step.
func newInterruptedInstall(f testingT, t *regions.Topology, step string) *fakeDeployment {
	f.Helper()
	w := newFakeDeployment(f, t, "A")
	p := w.buildPlan()
	for i, s := range p.Steps {
		if s.ID == step {
			w.runFirstSteps(p, i+1)
			return w
		}
	}
	f.Fatalf("the plan has no step %s", step)
	return nil
}

// withEdit applies edit to w and returns w, for chaining.
func (w *fakeDeployment) withEdit(edit func(*fakeDeployment)) *fakeDeployment {
	edit(w)
	return w
}

// planScenarios returns deployment constructors, keyed by the name of their plan's golden file. None of the plans is refused.
func planScenarios(t *testing.T) map[string]func() *fakeDeployment {
	t.Helper()
	baseline := func() *regions.Topology {
		return mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)
	}
	all := map[string]func() *fakeDeployment{
		"install": func() *fakeDeployment { return newFakeDeployment(t, baseline(), "A") },
		"install-shared-region": func() *fakeDeployment {
			return newFakeDeployment(t, mustParseTopology(t, "cockroachdb", "us: use1*2 use2*2; eu: euw1*2"), "A")
		},
		"install-after-namespaces": func() *fakeDeployment {
			return newInterruptedInstall(t, baseline(),
				"euw1/namespace").withEdit(func(w *fakeDeployment) { clear(w.clusters["euw1"].objects) })
		},
		"install-after-objects":      func() *fakeDeployment { return newInterruptedInstall(t, baseline(), "euw1/apply") },
		"install-after-first-region": func() *fakeDeployment { return newInterruptedInstall(t, baseline(), "use1/names") },
		"install-before-init":        func() *fakeDeployment { return newInterruptedInstall(t, baseline(), "euw1/names") },
		"install-corrected": func() *fakeDeployment {
			return newInterruptedInstall(t, baseline(), "usw1/names").withEdit(setImage("B"))
		},
		"install-init-unrecorded": func() *fakeDeployment {
			return newInterruptedInstall(t, baseline(), "init").withEdit(func(w *fakeDeployment) {
				for _, k := range w.clusters {
					k.state.Stored.Database.ClusterID = ""
					k.state.Stored.Database.IntentReplica = "use1/bank-0"
				}
			})
		},
	}
	addUpdateScenarios(t, all)
	addRepairScenarios(t, all)
	addGenericProfileScenarios(t, all)
	addEdgeCaseScenarios(t, all)
	addDNSServerScenarios(t, all)
	addStaticMembershipScenarios(t, all)
	addPerZoneScenarios(t, all)
	return all
}

// setImage returns an edit that changes the desired pod template.
func setImage(image string) func(*fakeDeployment) { return func(w *fakeDeployment) { w.image = image } }

func addUpdateScenarios(t *testing.T, all map[string]func() *fakeDeployment) {
	t.Helper()
	baseline := func() *regions.Topology {
		return mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)
	}
	maps.Copy(all, map[string]func() *fakeDeployment{
		"unchanged":       func() *fakeDeployment { return installedDeployment(t, baseline()) },
		"update":          func() *fakeDeployment { return installedDeployment(t, baseline()).withEdit(setImage("B")) },
		"update-resumed":  func() *fakeDeployment { return newInterruptedUpdate(t, baseline()).withEdit(setImage("B")) },
		"update-reverted": func() *fakeDeployment { return newInterruptedUpdate(t, baseline()) },
		"update-unseen": func() *fakeDeployment {
			return installedDeployment(t, baseline()).withEdit(setImage("B")).withEdit(func(w *fakeDeployment) {
				for _, pool := range []string{"use1/bank", "usw1/bank", "euw1/bank"} {
					w.setPoolState(pool, "template=B unseen=A")
				}
			})
		},
		"scale-out": func() *fakeDeployment {
			return installedDeployment(t, baseline()).withEdit(scaleToLayout(t, "us: use1*4; west: usw1*3; eu: euw1*4"))
		},
		"scale-out-update": func() *fakeDeployment {
			return installedDeployment(t, baseline()).withEdit(scaleToLayout(t,
				"us: use1*4; west: usw1*3; eu: euw1*3")).withEdit(setImage("B"))
		},
		"region-added": func() *fakeDeployment {
			return installedDeployment(t, baseline()).withEdit(scaleToLayout(t, nineReplicaLayout+"; asia: as1*3"))
		},
		"fell-out": func() *fakeDeployment {
			return installedDeployment(t, baseline()).withEdit(func(w *fakeDeployment) {
				w.configMaps = []string{"tuning"}
				w.runPlan(w.buildPlan())
				w.configMaps = nil
			})
		},
	})
}

// addRepairScenarios adds deployments with replicas that are down, or with manual changes.
func addRepairScenarios(t *testing.T, all map[string]func() *fakeDeployment) {
	t.Helper()
	baseline := func() *regions.Topology {
		return mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)
	}
	maps.Copy(all, map[string]func() *fakeDeployment{
		"repair-canary": func() *fakeDeployment {
			return installedDeployment(t, baseline()).withEdit(setImage("C")).withEdit(func(w *fakeDeployment) {
				w.setPoolState("use1/bank", "template=Z partition=2 pods=A,A,Z!")
			})
		},
		"repair-middle": func() *fakeDeployment {
			return installedDeployment(t, baseline()).withEdit(setImage("C")).withEdit(func(w *fakeDeployment) {
				w.setPoolState("use1/bank", "template=Z partition=1 pods=A,Z!,A")
			})
		},
		"repair-other-down": func() *fakeDeployment {
			return installedDeployment(t,
				baseline()).withEdit(setImage("B")).withEdit(func(w *fakeDeployment) { w.setPoolState("usw1/bank", "pods=A,A~,A") })
		},
		"repair-recreated": func() *fakeDeployment {
			return installedDeployment(t, baseline()).withEdit(func(w *fakeDeployment) {
				delete(w.clusters["euw1"].statefulSets,
					"bank")
				w.addLeftoverPVCs("euw1", 3)
			})
		},
		"repair-emptied-update": func() *fakeDeployment {
			return installedDeployment(t, baseline()).withEdit(wipeCluster("euw1")).withEdit(setImage("B"))
		},
		"take-over": func() *fakeDeployment { return installedDeployment(t, baseline()).withEdit(simulateKubectlInstall) },
		"take-over-update": func() *fakeDeployment {
			return installedDeployment(t, baseline()).withEdit(simulateKubectlInstall).withEdit(setImage("B"))
		},
		"rolled-by-hand": func() *fakeDeployment {
			return installedDeployment(t, baseline()).withEdit(setImage("B")).withEdit(func(w *fakeDeployment) {
				w.setPoolState("use1/bank", "template=B partition=0 pods=A,A,B~ managers=kubectl")
			})
		},
	})
}

func addEdgeCaseScenarios(t *testing.T, all map[string]func() *fakeDeployment) {
	t.Helper()
	baseline := func() *fakeDeployment {
		return installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	}
	// A new pod must not start with the faulty template that the other pods are being recreated to fix.
	all["install-corrected-grown"] = func() *fakeDeployment {
		w := newInterruptedInstall(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal),
			"usw1/names").withEdit(setImage("B"))
		return w.withEdit(scaleToLayout(t, "us: use1*4; west: usw1*3; eu: euw1*3"))
	}
	// Seed 0 is a replica that does not exist yet, so initialising it would create a second database.
	all["take-over-region-added"] = func() *fakeDeployment {
		return baseline().withEdit(simulateKubectlInstall).withEdit(scaleToLayout(t, "asia: as1*3; "+nineReplicaLayout))
	}
	all["take-over-unshared"] = func() *fakeDeployment {
		w := baseline().withEdit(simulateKubectlInstall)
		for _, k := range w.clusters {
			k.coOwners = nil
		}
		return w
	}
	// The terminating pod is recreated from its previous template, because the partition is raised.
	all["rolled-by-hand-going"] = func() *fakeDeployment {
		w := baseline().withEdit(setImage("B"))
		w.setPoolState("use1/bank", "template=B partition=0 pods=A,A,B- managers=kubectl")
		return w
	}
	// The live state matches the topology, but the final health check never passed.
	all["unverified"] = func() *fakeDeployment {
		return baseline().withEdit(func(w *fakeDeployment) {
			w.clusters["usw1"].state.Stored.Database.Unverified = "20261105T040302Z-abcdef"
		})
	}
	all["scale-out-slots"] = func() *fakeDeployment {
		w := installedDeployment(t, mustParseTopology(t, "cockroachdb", singleClusterLayout))
		return w.withEdit(func(w *fakeDeployment) { w.topology = mustParseTopology(t, "cockroachdb", "home: h1*5") })
	}
}

// newInterruptedUpdate returns an update to B that stopped after two replicas of the first cluster.
func newInterruptedUpdate(t *testing.T, topology *regions.Topology) *fakeDeployment {
	t.Helper()
	w := installedDeployment(t, topology)
	w.setPoolState("use1/bank", "template=B partition=1 pods=A,B,B")
	w.setPoolState("usw1/bank", "template=B")
	w.setPoolState("euw1/bank", "template=B")
	return w
}

func addGenericProfileScenarios(t *testing.T, all map[string]func() *fakeDeployment) {
	t.Helper()
	streams := func() *regions.Topology {
		return mustParseTopology(t, "generic", "us: use1=broker:2,controller:1; eu: euw1=broker:2,controller:1")
	}
	all["generic-install"] = func() *fakeDeployment { return newFakeDeployment(t, streams(), "A") }
	all["generic-update"] = func() *fakeDeployment { return installedDeployment(t, streams()).withEdit(setImage("B")) }
	all["generic-repair-ordered"] = func() *fakeDeployment {
		return installedDeployment(t, mustParseTopology(t, "generic",
			singleClusterLayout)).withEdit(setImage("C")).withEdit(func(w *fakeDeployment) {
			w.setPoolState("h1/bank", "template=Z partition=1 pods=A,A!,Z!")
		})
	}
}

// scaleToLayout returns an edit that changes the topology's clusters and replica counts.
func scaleToLayout(t *testing.T, layout string) func(*fakeDeployment) {
	return func(w *fakeDeployment) {
		goal := surviveRegionGoal
		if w.topology.HasStaticMembership() {
			goal = etcdSurviveRegionGoal
		}
		w.topology = mustParseTopology(t, w.topology.Spec.Profile, layout, goal)
		w.addMissingClusters()
	}
}

// simulateKubectlInstall makes the deployment look as if kubectl apply -k had installed it.
func simulateKubectlInstall(w *fakeDeployment) {
	for name, k := range w.clusters {
		k.state.Stored, k.coOwners = regions.StateConfigMap{}, []string{"kubectl"}
		for pool := range k.statefulSets {
			w.setPoolState(name+"/"+pool, "partition=0 managers=kubectl")
		}
	}
}

// addLeftoverPVCs adds the n PVCs that a deleted StatefulSet leaves behind.
func (w *fakeDeployment) addLeftoverPVCs(cluster string, n int) {
	k := w.clusters[cluster]
	for i := range n {
		k.state.PVCs = append(k.state.PVCs, regions.PVCState{Name: fmt.Sprintf("data-bank-%d", i), Phase: "Bound"})
	}
}
