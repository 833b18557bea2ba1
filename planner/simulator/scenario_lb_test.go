package simulator

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

// withLoadBalancers selects load-balancer mode, with a DNS server in each cluster.
func withLoadBalancers(w testTopology) testTopology {
	return w.withEdit(enableInClusterDNS).withEdit(func(t *regions.Topology) {
		for i := range t.Spec.Regions {
			c := &t.Spec.Regions[i].Clusters[0]
			c.DNSServers, c.PodCIDRs = []string{"10.96.0.53"}, []string{fmt.Sprintf("10.%d.0.0/16", i)}
		}
	}).withNetwork(func(n *regions.Network) {
		n.Mode, n.LoadBalancer = regions.NetworkLoadBalancer, &regions.LoadBalancer{Preset: "metallb"}
	})
}

func (w testTopology) withNetwork(edit func(*regions.Network)) testTopology {
	return w.withEdit(func(t *regions.Topology) { edit(&t.Spec.Network) })
}

// switchingToFlat keeps the loadBalancer settings, as users do during a switch.
func (w testTopology) switchingToFlat() testTopology {
	return w.withNetwork(func(n *regions.Network) { n.Mode = regions.NetworkFlat })
}

func (w testTopology) withoutLoadBalancerSettings() testTopology {
	return w.withNetwork(func(n *regions.Network) { *n = regions.Network{Mode: regions.NetworkFlat} })
}

func (w testTopology) withServiceAnnotation(value string) testTopology {
	return w.withNetwork(func(n *regions.Network) { n.LoadBalancer.Annotations = map[string]string{testAnnotation: value} })
}

func (w testTopology) withSharedDNS() testTopology {
	return restorable(w).withEdit(func(t *regions.Topology) {
		t.Spec.DNS.Publish = []regions.Publisher{{Serve: &regions.ServePublisher{Listen: "0.0.0.0:53"}}}
	})
}

const testAnnotation = "example.com/kind"

func annotatedAs(value string) func(regions.ReplicaID, *corev1.Service) bool {
	return func(_ regions.ReplicaID, s *corev1.Service) bool { return s.Annotations[testAnnotation] == value }
}

func onlyReplica(id regions.ReplicaID) func(regions.ReplicaID, *corev1.Service) bool {
	return func(other regions.ReplicaID, _ *corev1.Service) bool { return other == id }
}

func (f *testSimulator) configureLoadBalancers(change func(*loadBalancerOptions)) {
	f.mutateLocked(func() { change(&f.opts.loadBalancers) })
}

// useSlowLoadBalancers leaves pod IPs routable.
func (f *testSimulator) useSlowLoadBalancers() {
	f.configureLoadBalancers(func(o *loadBalancerOptions) {
		o.provisionTime, o.registerTime, o.hostnames, o.noHairpin = 40*time.Second, 10*time.Second, true, true
		o.isPublic, o.drops = annotatedAs("public"), annotatedAs("firewalled")
	})
}

func (f *testSimulator) useOverlayNetwork() {
	f.useSlowLoadBalancers()
	f.configureLoadBalancers(func(o *loadBalancerOptions) { o.podsUnroutable = true })
}

func (f *testSimulator) liveLoadBalancers() map[regions.ReplicaID]regions.LoadBalancerState {
	out := map[regions.ReplicaID]regions.LoadBalancerState{}
	f.readLocked(func() {
		for _, c := range f.clusters {
			for _, lb := range c.loadBalancerStates() {
				out[lb.Replica] = lb
			}
		}
	})
	return out
}

func (f *testSimulator) deleteServiceManually(id regions.ReplicaID) {
	f.mutateLocked(func() { f.clusters[id.Cluster].loadBalancers[id].terminate() })
}

// assertNetworkConverged checks that exactly the replicas of a load-balancer topology have a Service, and that each is in use.
func (f *testSimulator) assertNetworkConverged(w testTopology) {
	f.t.Helper()
	f.assertConverged(w)
	topology, live, want := w.buildTopology(f.t), f.liveLoadBalancers(), 0
	for _, r := range topology.Replicas() {
		if lb := live[r.ID]; topology.UsesLoadBalancers() {
			want++
			assert.Check(f.t, loadbalancer.IsServing(&lb) && lb.Published && !lb.Unverified, "%s: %+v", r.ID, lb)
		}
		f.readLocked(func() {
			record := f.clusters[r.ID.Cluster].stateConfigMap.LoadBalancers
			assert.Check(f.t, record.IsRequired() == (want > 0) && (record != nil) == (want > 0), "%s: %+v", r.ID.Cluster, record)
		})
	}
	assert.Equal(f.t, len(live), want)
}

func assertLoadBalancerCounts(t testing.TB, p *planner.Plan, create, update, remove, total int) {
	t.Helper()
	sum := p.LoadBalancers
	assert.Assert(t, sum != nil, "%v", p.Refusals)
	assert.DeepEqual(t, []int{sum.Create, sum.Update, sum.Delete, sum.Total}, []int{create, update, remove, total})
	encoded, err := planner.Encode(p)
	assert.NilError(t, err)
	_, err = planner.Decode(encoded)
	assert.NilError(t, err)
}

// runOnOverlayNetwork runs a scenario on an installed deployment whose pod IPs are not routable.
func runOnOverlayNetwork(t *testing.T, w testTopology, scenario func(*testSimulator)) {
	t.Helper()
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.useOverlayNetwork()
		f.mustApply(w, "install")
		scenario(f)
	})
}

func TestLoadBalancerLifecycle(t *testing.T) {
	t.Parallel()
	for name, w := range sampling.Map(t, 1, map[string]testTopology{"etcd": fiveMemberEtcd(), "cockroachdb": fiveNodeCockroach()}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.useOverlayNetwork()
				small, large := withLoadBalancers(w), withLoadBalancers(w.withReplicas(3, 2, 2))
				for i, stage := range []struct {
					w                     testTopology
					create, remove, total int
				}{{small, 5, 0, 5}, {large, 2, 0, 7}, {small, 0, 2, 5}} {
					c := f.prepareApply(stage.w, "apply-"+string(rune('a'+i)))
					assertLoadBalancerCounts(t, c.plan, stage.create, 0, stage.remove, stage.total)
					f.mustRun(c)
					f.assertNetworkConverged(stage.w)
				}
				// The state ConfigMaps show that there are load balancers, although the topology no longer does.
				c := f.prepareDestroy(small.withoutLoadBalancerSettings(), "destroy", false)
				assertLoadBalancerCounts(t, c.plan, 0, 0, 5, 0)
				f.mustRun(c)
				assert.Equal(t, len(f.liveLoadBalancers()), 0)
			})
		})
	}
}

// A restarted replica is ready and healthy long before its load balancer forwards connections. The simulator reports a violation if the
// next replica goes down in between.
func TestUpgradeWaitsForLoadBalancerRegistration(t *testing.T) {
	w := withLoadBalancers(fiveMemberEtcd())
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		before := f.liveLoadBalancers()
		f.configureLoadBalancers(func(o *loadBalancerOptions) { o.registerTime = 100 * time.Second })
		// The re-run has no memory of the restart.
		f.runAndCrashWhen(f.prepareApply(w.withImage(etcdImageV2), "killed"), func() bool { return len(f.disruptionOrder) == 2 })
		f.mustApply(w.withImage(etcdImageV2), "upgrade")
		f.assertNetworkConverged(w.withImage(etcdImageV2))
		assert.DeepEqual(t, f.liveLoadBalancers(), before)
	})
}

func TestUnreachableReplicaBlocksOnlyDisruptions(t *testing.T) {
	w := withLoadBalancers(threeMemberEtcd())
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		f.configureLoadBalancers(func(o *loadBalancerOptions) { o.drops = onlyReplica(replicaIn("north", 0)) })
		f.mustFailAndGetHint(f.prepareRestart(w, "east/bank-0", "restart"))
		assert.Equal(t, len(f.disruptedReplicas()), 0)
		f.deleteStatefulSetsAndWait("west")
		f.mustApply(w, "repair")
	})
}

func TestDeletedServiceIsRepairedFirst(t *testing.T) {
	w := withLoadBalancers(fiveMemberEtcd())
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		id, pods := replicaIn("west", 0), f.podUIDs()
		before := f.liveLoadBalancers()[id]
		f.deleteServiceManually(id) // still terminating when the plan is built
		c := f.prepareApply(w, "repair")
		assertLoadBalancerCounts(t, c.plan, 1, 0, 0, 5)
		f.mustRun(c)
		f.assertNetworkConverged(w)
		f.assertPodsUnchanged(pods)
		assert.Assert(t, !slices.Equal(f.liveLoadBalancers()[id].IPs, before.IPs))

		// A scale-down starts with a health check, which fails while a member is cut off.
		f.deleteServiceManually(id)
		time.Sleep(time.Minute)
		f.mustApply(w.withReplicas(1, 1, 1), "scale-down")
		f.assertNetworkConverged(w.withReplicas(1, 1, 1))
	})
}

func TestLoadBalancersWithLostAndRebuiltRegion(t *testing.T) {
	w := withLoadBalancers(fiveMemberEtcd())
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		f.setRegionLost("north", true)
		f.deleteServiceManually(replicaIn("east", 0))
		time.Sleep(time.Minute)
		c := f.prepareApply(w.withImage(etcdImageV2), "outage")
		assertLoadBalancerCounts(t, c.plan, 1, 0, 0, 5)
		f.mustRun(c)
		assert.Equal(t, len(f.disruptedReplicas()), 4)
		// A switch needs all clusters.
		plan := f.prepareApply(w.withImage(etcdImageV2).switchingToFlat(), "flat").plan
		assert.Assert(t, len(plan.Held) > 0 && !plan.HasStep(func(t planner.Traits) bool { return t.Reroutes }))

		f.setRegionLost("north", false)
		f.rebuildCluster("north", "rebuilt")
		f.mustRun(f.prepareApplyConfirmingRebuilt(w.withImage(etcdImageV2), "rebuilt", "north"))
		f.mustReplaceEach(w.withImage(etcdImageV2), "replace", replicaIn("north", 0))
		f.mustApply(w.withImage(etcdImageV2), "finish")
		f.assertNetworkConverged(w.withImage(etcdImageV2))
	})
}

func TestRemovedClusterLosesItsLoadBalancers(t *testing.T) {
	w := withLoadBalancers(fiveMemberEtcd())
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		f.mustApply(withFourthRegion(w, 1), "add")
		f.assertNetworkConverged(withFourthRegion(w, 1))
		f.mustApply(w, "remove")
		f.assertNetworkConverged(w)
	})
}

func TestCleanUpDeletesLoadBalancers(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := withLoadBalancers(fiveMemberEtcd())
		f.useOverlayNetwork()
		f.expelSouth(w)
		assert.Equal(t, len(f.liveLoadBalancers()), 7)
		f.reconnectSouth()
		f.mustRun(f.prepareCleanUp(w, "clean-up", "south"))
		f.assertNetworkConverged(w)
	})
}

func TestUnusableAddressStopsInstallation(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"public", "stalled"} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w := withLoadBalancers(threeMemberEtcd())
			f.useOverlayNetwork()
			f.configureLoadBalancers(func(o *loadBalancerOptions) { o.stalls = annotatedAs("stalled") })
			f.mustFailAndGetHint(f.prepareApply(w.withServiceAnnotation(kind), kind))
			assert.Equal(t, len(f.podUIDs()), 0)
			assert.Equal(t, len(f.liveLoadBalancers()), 3)
			for id, lb := range f.liveLoadBalancers() {
				assert.Check(t, !lb.SelectsPod, id)
			}
			f.mustApply(w, "corrected")
			f.assertNetworkConverged(w)
		})
	}
}

func TestInClusterDNSCannotBeRemovedBehindLoadBalancers(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := withLoadBalancers(threeMemberEtcd())
		f.useSlowLoadBalancers()
		f.mustApply(w, "install")
		in := f.observeInput(w.withSharedDNS(), "shared")
		record := &in.Observed[0].State.Stored
		record.Inventory = append(slices.Clone(record.Inventory), regions.ObjectRef{
			APIVersion: "apps/v1", Kind: "Deployment", Namespace: "bank", Name: regions.DNSServerName("bank"),
		})
		assert.Check(t, hasRefusal(planner.Build(in), "load-balancer-hairpin"))
		for i := range in.Observed {
			in.Observed[i].State.Stored.Inventory = nil
		}
		assert.Check(t, !hasRefusal(planner.Build(in), "load-balancer-hairpin"))
	})
}

func TestSharedDNSNeedsHairpinning(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := withLoadBalancers(fiveMemberEtcd()).withSharedDNS()
		f.useOverlayNetwork()
		withoutImage := w.withEdit(func(t *regions.Topology) { t.Spec.HelperImage = "" })
		f.assertRefused(f.prepareApply(withoutImage, "no-image"), "load-balancer-hairpin")
		f.mustFailAndGetHint(f.prepareApply(w, "no-hairpin"))
		assert.Equal(t, len(f.podUIDs()), 0)
		f.configureLoadBalancers(func(o *loadBalancerOptions) { o.noHairpin = false })
		f.mustApply(w, "install")
		f.mustRun(f.prepareRestart(w, "east/bank-0", "restart"))
		f.assertNetworkConverged(w)
		assert.Equal(t, f.clusters["east"].hairpinChecks, 1)
	})
}

func TestLoadBalancerSettingsChange(t *testing.T) {
	w := withLoadBalancers(threeMemberEtcd())
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		pods := f.podUIDs()
		for _, bad := range []string{"public", "firewalled"} {
			f.mustFailAndGetHint(f.prepareApply(w.withServiceAnnotation(bad), bad))
			for id, lb := range f.liveLoadBalancers() {
				assert.Check(t, lb.SelectsPod && len(lb.Settings.Annotations) == 0, "%s: %+v", id, lb)
			}
		}
		good := w.withServiceAnnotation("{cluster}-{pod}")
		c := f.prepareApply(good, "update")
		assertLoadBalancerCounts(t, c.plan, 0, 3, 0, 3)
		assert.Equal(t, c.plan.Summary.Disruptive, 0)
		f.mustRun(c)
		f.assertNetworkConverged(good)
		f.assertPodsUnchanged(pods)
		assert.Equal(t, f.liveLoadBalancers()[replicaIn("east", 0)].Settings.Annotations[testAnnotation], "east-bank-0")
	})
}

func TestNodePortsOfExistingServicesFollowTheTopology(t *testing.T) {
	w := withLoadBalancers(threeMemberEtcd())
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		pods := f.podUIDs()
		for _, mode := range []string{regions.NodePortsDisabled, regions.NodePortsEnabled} {
			next := w.withNetwork(func(n *regions.Network) { n.LoadBalancer.NodePorts = mode })
			c := f.prepareApply(next, mode)
			assertLoadBalancerCounts(t, c.plan, 0, 3, 0, 3)
			f.mustRun(c)
			f.assertNetworkConverged(next)
		}
		f.assertNetworkConverged(w)
		f.assertPodsUnchanged(pods)
	})
}

// The refusals for an immutable class and for a rejected address suggest deleting one Service at a time.
func TestServicesAreReplacedOneAtATime(t *testing.T) {
	w := withLoadBalancers(threeMemberEtcd())
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		next := w.withNetwork(func(n *regions.Network) { n.LoadBalancer.ClassName = "example.com/other" })
		for _, cluster := range rolloutOrder {
			f.assertRefused(f.prepareApply(next, "refused"), "load-balancer-class")
			f.deleteServiceManually(replicaIn(cluster, 0))
			f.mustApply(next, "recreate-"+cluster)
		}
		f.assertNetworkConverged(next)

		id := replicaIn("east", 0)
		f.mutateLocked(func() {
			l := f.clusters["east"].loadBalancers[id]
			l.ip = "203.0.113.7"
			l.publishState()
		})
		f.assertRefused(f.prepareApply(next, "public"), "load-balancer-address")
		f.deleteServiceManually(id)
		f.mustApply(next, "private")
		f.assertNetworkConverged(next)
	})
}

func TestSwitchBetweenFlatAndLoadBalancers(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := withLoadBalancers(threeMemberEtcd())
		flat, back := w.withoutLoadBalancerSettings(), w.switchingToFlat()
		f.useSlowLoadBalancers()
		f.mustApply(flat, "install")
		pods := f.podUIDs()
		published := func() (out []string) {
			for id, lb := range f.liveLoadBalancers() {
				if assert.Check(t, !lb.Unverified, id); lb.Published {
					out = append(out, id.Cluster)
				}
			}
			return slices.Sorted(slices.Values(out))
		}

		f.mutateLocked(func() { f.opts.loadBalancers.ignoredByDNS = true })
		f.mustFailAndGetHint(f.prepareApply(w, "outdated-dns"))
		assert.Equal(t, len(published()), 0)
		f.mutateLocked(func() { f.opts.loadBalancers.ignoredByDNS = false })

		// The pod IP would work, so a check that a cached record could satisfy would miss the broken load balancer.
		f.configureLoadBalancers(func(o *loadBalancerOptions) { o.drops = onlyReplica(replicaIn("east", 0)) })
		f.mustFailAndGetHint(f.prepareApply(w, "half"))
		assert.DeepEqual(t, published(), []string{"west"})
		f.assertRefused(f.prepareApply(flat, "without-settings"), "network-mode-change")
		f.mustApply(back, "reversed")
		f.assertNetworkConverged(flat)

		f.useSlowLoadBalancers()
		f.mustApply(w, "switch")
		f.assertNetworkConverged(w)

		f.useOverlayNetwork()
		f.mustFailAndGetHint(f.prepareApply(back, "unroutable"))
		assert.Equal(t, len(published()), 3)
		f.configureLoadBalancers(func(o *loadBalancerOptions) { o.podsUnroutable = false })
		c := f.prepareApply(back, "back")
		assertLoadBalancerCounts(t, c.plan, 0, 0, 3, 0)
		f.mustRun(c)
		f.assertNetworkConverged(back)
		f.assertNetworkConverged(flat)
		f.assertPodsUnchanged(pods)
	})
}

// A run is killed after it has pointed a DNS name to a pod IP that other clusters cannot reach.
func TestInterruptedSwitchIsReverted(t *testing.T) {
	w := withLoadBalancers(threeMemberEtcd())
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		id := replicaIn("west", 0)
		f.runAndCrashWhen(f.prepareApply(w.switchingToFlat(), "killed"), func() bool {
			return f.clusters["west"].currentLoadBalancer(id).Unverified
		})
		c := f.prepareApply(w.switchingToFlat(), "again")
		assert.Assert(t, c.plan.Steps[0].Payload.IsRevert && c.plan.Steps[0].Payload.Published, "%+v", c.plan.Steps[0])
		f.mustApply(w, "give-up")
		f.assertNetworkConverged(w)
	})
}

func TestReachabilityCheckIsSkippedInOneCluster(t *testing.T) {
	w := withLoadBalancers(fiveMemberEtcd().withReplicas(3, 3, 3).withoutLostClusters("west", "north"))
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		f.configureLoadBalancers(func(o *loadBalancerOptions) { o.drops = onlyReplica(replicaIn("east", 1)) })
		c := f.prepareRestart(w, "east/bank-0", "restart")
		f.mustRun(c)
		assert.Assert(t, slices.ContainsFunc(c.events, func(e rollout.Event) bool {
			return e.Type == rollout.EventNote && strings.Contains(e.Message, "reachability")
		}))
	})
}

func TestLoadBalancerRefusals(t *testing.T) {
	w := withLoadBalancers(etcdWithTLSMode(regions.TLSBuiltin, regions.CertificatesOptional))
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		anonymous := w
		anonymous.editProfile = func(p *profiles.Profile) { p.Hooks.MemberIdentity = nil }
		f.assertRefused(f.prepareApply(anonymous, "no-hook"), "load-balancer-unverifiable")
		anonymous.editProfile = func(p *profiles.Profile) { p.Hooks.MemberIdentity = p.Hooks.ClusterID } // queries only its own replica
		f.assertRefused(f.prepareApply(anonymous, "local-hook"), "load-balancer-unverifiable")
		for code, edit := range map[string]func(*regions.Topology){
			"load-balancer-unverifiable": func(t *regions.Topology) { t.Spec.Network.LoadBalancer.Ports = []int{2380} },
			"load-balancer-advertised":   func(t *regions.Topology) { t.Spec.Advertised = "{pod}.bank.{namespace}.svc.{domain}" },
			"network-mode-change":        func(t *regions.Topology) { t.Spec.Network = regions.Network{Mode: regions.NetworkHost} },
			"load-balancer-address": func(t *regions.Topology) {
				t.Spec.TLS.Certificates = regions.CertificatesRequired
				t.Spec.Network.Addresses = &regions.AddressPolicy{Public: regions.PublicAddressesAllowed}
			},
		} {
			f.assertRefused(f.prepareApply(w.withEdit(edit), code), code)
		}

		in := f.observeInput(w, "foreign")
		in.Observed[0].State.ForeignServices = []string{"bank-0-lb"}
		assert.Check(t, hasRefusal(planner.Build(in), "load-balancer-name"))

		in = f.observeInput(w, "peer-address")
		for flag, refused := range map[string]bool{"--name=a": true, "--peer-skip-client-san-verification=true": false} {
			sts := maps.Clone(in.Desired["east"][2])
			sts["spec"] = map[string]any{"template": map[string]any{"spec": map[string]any{"containers": []any{map[string]any{
				"name": "db", "command": []any{"etcd", "--peer-cert-file=/tls/peer.crt", flag},
			}}}}}
			in.Desired["east"][2] = sts
			assert.Check(t, hasRefusal(planner.Build(in), "load-balancer-peer-address") == refused, flag)
		}

		host := w.withNetwork(func(n *regions.Network) { *n = regions.Network{Mode: regions.NetworkHost} })
		for _, fault := range []planner.Fault{planner.FaultIsolate, planner.FaultDNS, planner.FaultAPI, planner.FaultStop} {
			drill := planner.Drill{Fault: fault, Replicas: []regions.ReplicaID{replicaIn("east", 0)}}
			refused := func(w testTopology) bool {
				return hasRefusal(planner.BuildDrill(f.observeInput(w, "drill"), drill), "drill-network-mode")
			}
			assert.Check(t, refused(w) == (fault == planner.FaultIsolate) && refused(host) == (fault != planner.FaultStop), fault)
		}
	})
}

func TestSavedPlanAllowsOnlyLoadBalancerRepairs(t *testing.T) {
	w := withLoadBalancers(threeMemberEtcd())
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		next := w.withImage(etcdImageV2)
		in := f.observeInput(next, "save")
		saved := planner.Save(planner.Build(in), in)
		f.deleteServiceManually(replicaIn("east", 0))
		_, drift := planner.ReplanSaved(saved, f.observeInput(next, "deleted"))
		assert.Equal(t, len(drift), 0, "%v", drift)
		f.mutateLocked(func() {
			l := f.clusters["west"].loadBalancers[replicaIn("west", 0)]
			l.service.Spec.LoadBalancerSourceRanges = []string{"10.0.0.0/8"}
			l.publishState()
		})
		_, drift = planner.ReplanSaved(saved, f.observeInput(next, "edited"))
		assert.Assert(t, len(drift) == 1 && drift[0].Cluster == "west", "%v", drift)
	})
}

func TestLoadBalancerCrashAtEveryWrite(t *testing.T) {
	w := withLoadBalancers(threeMemberEtcd())
	five, flat := withoutUpdateSurvivalGoal(w.withReplicas(2, 2, 1)), w.withoutLoadBalancerSettings()
	install := func(w testTopology) func(*testSimulator) {
		return func(f *testSimulator) { f.useOverlayNetwork(); f.mustApply(w, "install") }
	}
	installRoutable := func(w testTopology) func(*testSimulator) {
		return func(f *testSimulator) { f.useSlowLoadBalancers(); f.mustApply(w, "install") }
	}
	cases := []commandCase{
		{name: "install", setup: (*testSimulator).useOverlayNetwork, target: w},
		{name: "upgrade", setup: install(w), target: w.withImage(etcdImageV2)},
		{name: "scale-up", setup: install(w), target: five},
		{name: "scale-down", setup: install(five), target: w},
		{name: "settings", setup: install(w), target: w.withServiceAnnotation("other")},
		{name: "switch", setup: installRoutable(flat), target: w},
		{name: "switch-back", setup: installRoutable(w), target: w.switchingToFlat()},
		{
			name: "destroy", setup: install(w),
			newRun: func(f *testSimulator, id string) *preparedRun { return f.prepareDestroy(w, id, false) },
			verify: func(f *testSimulator) { assert.Equal(f.t, len(f.liveLoadBalancers()), 0) },
		},
	}
	for i, k := range cases {
		if k.verify == nil {
			cases[i].verify = func(f *testSimulator) { f.assertNetworkConverged(k.target) }
		}
	}
	runCrashTests(t, cases, 61, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite},
		func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") },
		func(f *testSimulator, k commandCase) { f.mustRun(k.prepareRun(f, "again")) })
}

// `quorate rehearse` uses the exported simulator, with default load balancers.
func TestRehearseLoadBalancers(t *testing.T) {
	t.Parallel()
	w := withLoadBalancers(threeMemberEtcd())
	f := New(w.buildTopology(t), testAssumptions)
	applyAllAndCollectEvents(t, f, w.withoutLoadBalancerSettings(), w, w.withImage(etcdImageV2), w.withImage(etcdImageV2).switchingToFlat())
	assert.Equal(t, len(f.Violations()), 0, "%v", f.Violations())
	assert.Equal(t, f.loadBalancerCount, 3)
}

// A profile directory needs only hooks.memberIdentity. The simulator replaces its command.
func TestLoadBalancersWithProfileDirectory(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := withLoadBalancers(declaredTopology("add-after-start"))
		f.useOverlayNetwork()
		f.assertRefused(f.prepareApply(w, "no-hook"), "load-balancer-unverifiable")
		w.editProfile = func(p *profiles.Profile) { p.Hooks.MemberIdentity = &profiles.Hook{Argv: []string{"whoami", "{host}"}} }
		f.mustApply(w, "install")
		f.configureLoadBalancers(func(o *loadBalancerOptions) { o.registerTime = time.Minute })
		f.mustApply(w.withImage("example.com/db:v2"), "upgrade")
		assert.Equal(t, len(f.disruptedReplicas()), 3)
	})
}

// The reachability check uses the client port, so it would accept load balancers that block replication.
func TestLoadBalancersMustExposePeerPort(t *testing.T) {
	w := withLoadBalancers(threeMemberEtcd())
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		withPorts := func(ports ...int) testTopology {
			return w.withNetwork(func(n *regions.Network) { n.LoadBalancer.Ports = ports })
		}
		f.assertRefused(f.prepareApply(withPorts(2379), "client-only"), "load-balancer-ports")
		assert.Equal(t, len(f.prepareApply(withPorts(2379, 2380), "both").plan.Refusals), 0)
	})
}

// The policy admits only pod CIDRs. A run applies it before a switch, and prunes it after one.
func TestNetworkPolicyBlocksLoadBalancerSwitch(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := withLoadBalancers(threeMemberEtcd())
		f.useSlowLoadBalancers()
		f.mustApply(w.withoutLoadBalancerSettings(), "install")
		in := f.observeInput(w, "policy-exists")
		record := &in.Observed[0].State.Stored
		record.Inventory = append(slices.Clone(record.Inventory), regions.ObjectRef{
			APIVersion: "networking.k8s.io/v1", Kind: "NetworkPolicy", Namespace: "bank", Name: "bank",
		})
		assert.Check(t, hasRefusal(planner.Build(in), "policy-blocks-switch"))

		f.mustApply(w, "switch")
		restricted := w.switchingToFlat().withEdit(func(t *regions.Topology) { t.Spec.NetworkPolicy = &regions.NetworkPolicy{} })
		f.assertRefused(f.prepareApply(restricted, "new-policy"), "policy-blocks-switch")
		f.mustApply(w.switchingToFlat(), "back")
		assert.Equal(t, len(f.prepareApply(restricted, "policy").plan.Refusals), 0)
	})
}

// The re-run starts while the Service still reports its previous, private address.
func TestInterruptedUpdateDoesNotExposeReplica(t *testing.T) {
	w := withLoadBalancers(threeMemberEtcd())
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		id, public := replicaIn("west", 0), w.withServiceAnnotation("public")
		f.mutateLocked(func() { f.opts.fixedDelays = true })
		c := f.prepareApply(public, "interrupted")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepWait && strings.Contains(e.Message, "load balancer controller") {
				c.cancel()
			}
		}
		assert.Assert(t, c.executePlan() != nil)
		assert.Assert(t, !f.liveLoadBalancers()[id].SelectsPod)
		f.mustFailAndGetHint(f.prepareApply(public, "again"))
		assert.Assert(t, !f.liveLoadBalancers()[id].SelectsPod, f.logTail())
		f.mustApply(w, "corrected")
		f.assertNetworkConverged(w)
	})
}

// After a destroy, no Service shows that the replicas need load balancers. An unavailable cluster must not turn their start into a switch.
func TestDestroyedDeploymentRestartsBehindLoadBalancers(t *testing.T) {
	w := withLoadBalancers(fiveMemberEtcd())
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		f.mustRun(f.prepareDestroy(w, "destroy", false))
		assert.Equal(t, len(f.liveLoadBalancers()), 0)
		assert.Assert(t, !slices.ContainsFunc(f.prepareDestroy(w, "twice", false).plan.Steps, func(s planner.Step) bool {
			return s.Kind == planner.KindDeleteLoadBalancers
		}))
		f.setRegionLost("north", true)
		f.mustApply(w, "without-north")
		f.setRegionLost("north", false)
		f.mustApply(w, "with-north")
		f.assertNetworkConverged(w)
	})
}

// Wrong settings keep the replicas from reaching each other, so the installation cannot finish before they are corrected.
func TestUnfinishedInstallationGetsCorrectedLoadBalancers(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := withLoadBalancers(threeMemberEtcd())
		wrong := w.withServiceAnnotation("firewalled").withNetwork(func(n *regions.Network) { n.LoadBalancer.ClassName = "example.com/a" })
		f.useOverlayNetwork()
		f.runAndCrashWhen(f.prepareApply(wrong, "wrong"), func() bool { return len(f.clusters["west"].pods) > 0 })
		w = w.withNetwork(func(n *regions.Network) { n.LoadBalancer.ClassName = "example.com/a" })
		assertLoadBalancerCounts(t, f.prepareApply(w, "same-class").plan, 3, 0, 3, 3)
		w = w.withNetwork(func(n *regions.Network) { n.LoadBalancer.ClassName = "example.com/b" })
		f.mustApply(w, "corrected")
		f.assertNetworkConverged(w)
	})
}

// The guard cannot update any Service while a replica is unreachable, although the new settings would fix that.
func TestBlockedSettingsChangeSuggestsRecreatingTheService(t *testing.T) {
	w := withLoadBalancers(threeMemberEtcd())
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		id, fixed := replicaIn("north", 0), w.withServiceAnnotation("global-access")
		f.configureLoadBalancers(func(o *loadBalancerOptions) {
			o.drops = func(other regions.ReplicaID, s *corev1.Service) bool {
				return other == id && s.Annotations[testAnnotation] == ""
			}
		})
		hint := f.mustFailAndGetHint(f.prepareApply(fixed, "blocked"))
		assert.Assert(t, strings.Contains(hint, "kubectl delete service"), hint)
		f.deleteServiceManually(id)
		f.mustApply(fixed, "recreate")
		f.assertNetworkConverged(fixed)
	})
}

// The DNS servers would restart without the unreachable cluster's Services, and stop resolving its replicas, which may be serving.
func TestSwitchDoesNotStartWhileClusterIsUnreachable(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := withLoadBalancers(threeMemberEtcd())
		f.mustApply(w.withoutLoadBalancerSettings(), "install")
		f.setRegionLost("north", true)
		f.assertRefused(f.prepareApply(w, "switch"), "network-mode-change")
	})
}

// A restore applies the overlays too, and then stops every replica.
func TestRestoreChecksNetworkMode(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, withLoadBalancers(threeMemberEtcd()), func(d *disaster) {
		d.useOverlayNetwork()
		d.install()
		w := d.file
		d.file = w.withoutLoadBalancerSettings()
		d.assertRefused(d.prepareRecovery(restoreRequest("first"), "outdated-file"), "network-mode-change")
		d.file = w
		d.deleteServiceManually(east0)
		d.mustRecover(restoreRequest("first"), "restore")
		d.assertServes(w, "a")
		d.loseRegions(eastOnly...)
		d.mustRecover(confirmUnfenced(recoverRequest(eastOnly...)), "recover")
		d.assertServes(w.withoutLostClusters(eastOnly...), "a")
	})
}

func TestRestoreChecksNodesBeforeEnteringHostNetwork(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
		d.install()
		w := withDynamicMembership(d.file).withNetwork(func(n *regions.Network) { n.Mode = regions.NetworkHost })
		in := d.observeInput(w.withImage(etcdImageV2), "restore") // the simulated pod template does not depend on the mode
		in.Observed[0].State.HostNetwork = &regions.HostNetworkState{Nodes: []regions.HostNode{{
			Pools: []string{"bank"}, Addresses: regions.NodeAddresses{InternalIPs: []string{"203.0.113.7"}},
		}}}
		assert.Assert(t, hasRefusal(planner.BuildRecovery(in, restoreRequest("first")), "public-node-address"))
	})
}

func TestEvacuationWithLoadBalancers(t *testing.T) {
	w := withLoadBalancers(fiveMemberEtcd())
	runOnOverlayNetwork(t, w, func(f *testSimulator) {
		f.mustRun(f.prepareEvacuate(w, "r-east", "evacuate"))
		f.mustApply(w, "evacuated")
		assert.Equal(t, len(f.liveLoadBalancers()), 5)
		f.deleteServiceManually(replicaIn("east", 0))
		f.mustRun(f.prepareRestore(w, "r-east", "restore"))
		f.mustRun(f.prepareFailoverDrill(w, "drill"))
		f.assertNetworkConverged(w)
	})
}
