package simulator

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func (w testTopology) withProxies(version string) testTopology {
	return w.withEdit(func(t *regions.Topology) {
		t.Spec.Endpoints = &regions.Endpoints{Image: "example.com/haproxy:" + version}
	})
}

func (w testTopology) withProxyConfiguration(text string) testTopology {
	return w.withEdit(func(t *regions.Topology) {
		t.Spec.Patches = []regions.Patch{{
			Target: &regions.PatchTarget{Kind: "ConfigMap", Name: "bank-proxy"},
			Patch:  "- {op: replace, path: /data/haproxy.cfg, value: " + text + "}",
		}}
	})
}

// assertProxies checks that the proxies of these clusters have loaded the topology's configuration, and how often they have started.
func (f *testSimulator) assertProxies(w testTopology, rollouts int, clusters ...string) {
	f.t.Helper()
	topology := w.buildTopology(f.t)
	for _, cluster := range clusters {
		var p fakeProxies
		f.readLocked(func() { p = f.clusters[cluster].proxies })
		assert.Equal(f.t, p.configuration, endpoints.DesiredConfiguration(topology, desiredObjects(topology, f.opts)[cluster]), cluster)
		assert.Equal(f.t, p.rollouts, rollouts, cluster)
	}
}

func (f *testSimulator) editProxyReports(cluster string, edit func(string) (string, error)) {
	f.mutateLocked(func() { f.clusters[cluster].proxies.edit = edit })
}

func withoutRoute(report string) (string, error) {
	return strings.Replace(report, "write leader", "", 1), nil
}

func (f *testSimulator) assertProxiesFailIn(c *preparedRun, cluster string) {
	f.t.Helper()
	err := c.executePlan()
	refused, _ := errors.AsType[*rollout.CheckError](err)
	assert.Assert(f.t, refused != nil && refused.Refusals[0].Code == "proxies-failed" && refused.Refusals[0].Cluster == cluster, err)
}

func hasNote(plan *planner.Plan, code string) bool {
	return strings.Contains(strings.Join(plan.Notes, ""), "["+code+"]")
}

func TestEndpoints(t *testing.T) {
	w := postgresTopology().withProxies("3.2")
	changed := w.withProxyConfiguration("changed")
	scenarios := map[string]func(*testSimulator){
		"they are added and removed without restarting a replica": func(f *testSimulator) {
			f.installWithLeader(postgresTopology())
			f.mustApply(w, "add")
			f.assertProxies(w, 1, rolloutOrder...)
			f.assertConverged(w)
			c := f.prepareApply(postgresTopology(), "remove")
			assert.Assert(f.t, hasNote(c.plan, "proxies-removed"))
			f.mustRun(c)
			f.assertConverged(postgresTopology())
			f.assertNoRestartsExcept()
		},
		"only a plan that restarts them says so": func(f *testSimulator) {
			f.installWithLeader(w)
			for i, next := range []testTopology{changed, changed.withProxies("3.3")} {
				c := f.prepareApply(next, "change"+next.buildTopology(f.t).Spec.Endpoints.Image)
				assert.Equal(f.t, hasNote(c.plan, "proxies-restart"), i == 1)
				f.mustRun(c)
				f.assertProxies(next, i+1, rolloutOrder...)
			}
		},
		"a change of their threads only reloads them": func(f *testSimulator) {
			f.installWithLeader(w)
			next := w.withEdit(func(t *regions.Topology) { t.Spec.Endpoints.Threads = 1 })
			f.mustApply(next, "threads")
			f.assertProxies(next, 1, rolloutOrder...)
			for text, topology := range map[string]testTopology{"nbthread 2\n": w, "nbthread 1\n": next} {
				assert.Assert(f.t, strings.Contains(fmt.Sprint(desiredObjects(topology.buildTopology(f.t), f.opts)["east"]), text), text)
			}
		},
		"they know a new replica before it starts": func(f *testSimulator) {
			f.installWithLeader(w)
			next := withFourthRegion(w, 1)
			c := f.prepareApply(next, "move")
			at := func(is func(planner.Step) bool) int { return slices.IndexFunc(c.plan.Steps, is) }
			checked := at(func(s planner.Step) bool { return s.ID == "north/proxies/check" })
			assert.Assert(f.t, checked >= 0 && checked < at(func(s planner.Step) bool { return s.Traits().Replicas == planner.EffectAdds }))
			f.mustRun(c)
			f.assertProxies(next, 1, "west", "east", "north", "south")
		},
		"a CA rotation completes": func(f *testSimulator) {
			f.installWithLeader(w)
			for _, rotation := range []planner.Rotation{planner.RotateCA, planner.RotateFinish} {
				f.mustRun(f.prepareRotation(w, string(rotation), rotation))
			}
		},
		"a CA rotation waits for a proxy that does not load it": func(f *testSimulator) {
			f.installWithLeader(w)
			f.editProxyReports("east", func(report string) (string, error) { return report + "trusted previous\n", nil })
			f.assertProxiesFailIn(f.prepareRotation(w, "rotate", planner.RotateCA), "east")
			f.assertProxiesFailIn(f.prepareRotation(w, "finish", planner.RotateFinish), "east")
		},
		"an unreachable cluster is updated when it returns": func(f *testSimulator) {
			f.installWithLeader(w)
			bringBack := f.loseRegion(w, "north")
			f.mustApply(changed, "outage")
			f.assertProxies(w, 1, "north")
			bringBack()
			f.mustApply(changed, "returned")
			f.assertProxies(changed, 1, rolloutOrder...)
		},
		"a broken proxy delays neither a recovery nor its first standby": func(f *testSimulator) {
			f.installWithLeader(w)
			d, request := &disaster{testSimulator: f, file: restorable(w)}, confirmUnfenced(recoverRequest(eastOnly...))
			d.loseRegions(eastOnly...)
			f.editProxyReports("east", func(string) (string, error) { return "", errors.New("stream error") })
			f.assertProxiesFailIn(d.prepareRecovery(request, "recover"), "east")
			again := d.prepareRecovery(request, "again")
			assert.Assert(f.t, !again.plan.Recovery.ReplacesData)
			f.assertProxiesFailIn(again, "east")
			f.editProxyReports("east", withoutRoute)
			c := f.prepareApply(restorable(w).withReplacedClusters(eastOnly...), "regrow")
			assert.Equal(f.t, f.mustFailAndGetStep(c).ID, "east/proxies/ready")
		},
		"a recovery without the field is refused": func(f *testSimulator) {
			f.installWithLeader(w)
			d := &disaster{testSimulator: f, file: restorable(postgresTopology())}
			d.loseRegions(eastOnly...)
			refusals := d.prepareRecovery(confirmUnfenced(recoverRequest(eastOnly...)), "recover").plan.Refusals
			assert.DeepEqual(f.t, lists.Map(refusals, func(r planner.Refusal) string { return r.Code }), []string{"proxies-failed"})
		},
	}
	for name, edit := range map[string]func(string) (string, error){
		"no route to the leader": withoutRoute,
		"a failing query":        func(string) (string, error) { return "", errors.New("stream error") },
		"a rejected configuration": func(report string) (string, error) {
			return report + "configuration previous\nrejected-configuration " + endpoints.Checksum("changed") + "\n", nil
		},
	} {
		scenarios[name+" stops the change, also when it is re-run"] = func(f *testSimulator) {
			f.installWithLeader(w)
			f.editProxyReports("east", edit)
			f.assertProxiesFailIn(f.prepareApply(changed, "change"), "east")
			f.assertProxiesFailIn(f.prepareApply(changed, "again"), "east")
			f.assertProxies(changed, 1, "west")
			f.assertProxies(w, 1, "north")
		}
		scenarios[name+" in the last cluster also fails a re-run"] = func(f *testSimulator) {
			f.installWithLeader(w)
			f.editProxyReports("north", edit)
			f.assertProxiesFailIn(f.prepareApply(changed, "change"), "north")
			f.assertProxiesFailIn(f.prepareApply(changed, "again"), "north")
			f.editProxyReports("north", nil)
			f.mustApply(changed, "repaired")
			f.assertConverged(changed)
		}
	}
	for name, lost := range map[string][]string{"a majority": eastOnly, "one region": {"north"}} {
		scenarios["a recovery from the loss of "+name+" drops its replicas"] = func(f *testSimulator) {
			f.installWithLeader(w)
			d := &disaster{testSimulator: f, file: restorable(w)}
			d.loseRegions(lost...)
			f.editProxyReports("east", withoutRoute)
			request := confirmUnfenced(recoverRequest(lost...))
			request.ChoosesSide = len(lost) == 1 // nothing is rebuilt
			assert.Assert(f.t, hasNote(d.prepareRecovery(request, "plan").plan, "lost-proxies"))
			d.mustRecover(request, "recover")
			f.assertProxies(w.withoutLostClusters(lost...), 1, lists.Difference(rolloutOrder, lost)...)
		}
	}
	runScenarios(t, scenarios)
}

func TestCrashDuringEndpointsUpdate(t *testing.T) {
	t.Parallel()
	w := postgresTopology().withProxies("3.2")
	cases := []commandCase{
		{name: "add", target: w, setup: func(f *testSimulator) { f.mustApply(postgresTopology(), "install") }},
		{name: "restart", target: w.withProxies("3.3"), setup: func(f *testSimulator) { f.mustApply(w, "install") }},
	}
	for i, k := range cases {
		cases[i].verify = func(f *testSimulator) {
			f.assertProxies(k.target, i+1, rolloutOrder...)
			f.assertNoRestartsExcept()
			f.assertConverged(k.target)
		}
	}
	runCrashTests(t, cases, 3, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite},
		func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") },
		func(f *testSimulator, k commandCase) { f.mustRun(k.prepareRun(f, "again")) })
}
