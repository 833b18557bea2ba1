package simulator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/kustomize/scripts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

const extraScript = "extra.py"

// withScript stands for a version of quorate with other scripts.
func (w testTopology) withScript(content string) testTopology {
	return w.withEdit(func(t *regions.Topology) {
		t.Spec.Patches = []regions.Patch{{
			Target: &regions.PatchTarget{Kind: "ConfigMap", Name: "bank-scripts"},
			Patch:  "- {op: add, path: /data/" + extraScript + ", value: " + content + "}",
		}}
	})
}

func hasNewScript(p *fakePod) bool { return p.scripts.files[extraScript] == "new" }

// storedScript requires the simulator's lock. An update that is still untested has a question mark.
func (f *testSimulator) storedScript(cluster string) string {
	data, _ := f.readConfigMap(cluster, "bank-scripts")
	return data[extraScript] + strings.Repeat("?", min(1, len(data[scripts.PreviousKey])))
}

// assertScripts takes the contents in east, north and west.
func (f *testSimulator) assertScripts(want ...string) {
	f.t.Helper()
	var got []string
	f.readLocked(func() { got = lists.Map([]string{"east", "north", "west"}, f.storedScript) })
	assert.DeepEqual(f.t, got, want)
}

// onSelfTest calls test, with the simulator's lock, whenever a replica runs its self-test.
func (f *testSimulator) onSelfTest(test func(cluster, mounted string) (passes bool)) {
	f.mutateLocked(func() {
		f.queries.exec = func(argv []string, result *rollout.ExecResult) error {
			if simulatedVerb(argv) == verbSelfTest && !test(argv[2], f.clusters[argv[2]].pods["bank-0"].scripts.files[extraScript]) {
				*result = failedResult("SyntaxError")
			}
			return nil
		}
	})
}

// failQueriesFor makes a query fail in all replicas, from its next call on.
func (f *testSimulator) failQueriesFor(verb string, duration time.Duration) {
	var until time.Time
	f.mutateLocked(func() {
		f.queries.exec = func(argv []string, _ *rollout.ExecResult) error {
			if simulatedVerb(argv) != verb {
				return nil
			}
			if until = cmp.Or(until, time.Now().Add(duration)); time.Now().Before(until) {
				return errors.New("stream error")
			}
			return nil
		}
	})
}

func (f *testSimulator) assertScriptsFailIn(c *preparedRun, cluster string) {
	f.t.Helper()
	err := c.executePlan()
	refused, _ := errors.AsType[*rollout.CheckError](err)
	assert.Assert(f.t, refused != nil && refused.Refusals[0].Code == "scripts-failed" && refused.Refusals[0].Cluster == cluster, err)
}

// reportWithNewScripts edits the comparison of the configuration once every replica has the script.
func (f *testSimulator) reportWithNewScripts(script string, edit func(stdout string) string) {
	f.mutateLocked(func() {
		f.queries.exec = func(argv []string, result *rollout.ExecResult) error {
			if simulatedVerb(argv) == verbCompare && f.clusters["east"].pods["bank-0"].scripts.files[extraScript] == script {
				result.Stdout = edit(result.Stdout)
			}
			return nil
		}
	})
}

func TestScriptsAreUpdatedOneClusterAtATime(t *testing.T) {
	old, next := postgresTopology().withScript("old"), postgresTopology().withScript("new")
	runScenarios(t, map[string]func(*testSimulator){
		"each cluster is tested before the next changes, and the leader's is last": func(f *testSimulator) {
			f.installWithLeader(old)
			var tested []string
			f.onSelfTest(func(cluster, mounted string) bool {
				stored := lists.Map([]string{"west", "north", "east"}, f.storedScript)
				tested = append(tested, cluster+"="+mounted+":"+strings.Join(stored, " "))
				return true
			})
			c := f.prepareApply(next, "upgrade")
			assert.Equal(f.t, len(c.plan.StaleConfig), 0)
			f.mustRun(c)
			assert.DeepEqual(f.t, tested, []string{"west=new:new? old old", "north=new:new new? old", "east=new:new new new?"})
			f.assertScripts("new", "new", "new")
			f.assertNoRestartsExcept()
			f.assertConverged(next)
		},
		"a failed self-test restores the files and stops the run": func(f *testSimulator) {
			f.installWithLeader(old)
			f.onSelfTest(func(_, mounted string) bool { return mounted != "new" })
			f.assertScriptsFailIn(f.prepareApply(next, "upgrade"), "west")
			f.assertScripts("old", "old", "old")
			f.assertConverged(old)
		},
		"later steps wait for the scripts, also if the DNS servers change": func(f *testSimulator) {
			withDNS := func(t *regions.Topology) {
				enableInClusterDNS(t)
				for i := range t.Spec.Regions {
					c := &t.Spec.Regions[i].Clusters[0]
					c.DNSServers, c.PodCIDRs = []string{fmt.Sprintf("10.%d.255.5", i)}, []string{fmt.Sprintf("10.%d.0.0/17", i)}
				}
			}
			f.installWithLeader(old.withEdit(withDNS))
			f.onSelfTest(func(cluster, mounted string) bool { return mounted != "new" || cluster != "east" })
			c := f.prepareApply(withCure(next).withEdit(withDNS).withEdit(func(t *regions.Topology) {
				t.InClusterDNSServer().Image += "1"
			}), "upgrade")
			followsDNS := func(s planner.Step) bool { return slices.Contains(s.Needs, "east/authority") }
			first := c.plan.Steps[slices.IndexFunc(c.plan.Steps, followsDNS)]
			assert.Check(f.t, slices.Contains(first.Needs, "scripts"), first.Needs)
			f.assertScriptsFailIn(c, "east")
			f.assertNoRestartsExcept()
		},
		"a replica that becomes unhealthy stops the run": func(f *testSimulator) {
			f.installWithLeader(old)
			f.sickenWhile(hasNewScript, map[regions.ReplicaID]sickness{north0: lagging})
			f.assertScriptsFailIn(f.prepareApply(next, "upgrade"), "north")
			f.assertScripts("old", "old", "new")
		},
		"a health check that fails briefly does not hide that": func(f *testSimulator) {
			f.installWithLeader(old)
			f.sickenWhile(hasNewScript, map[regions.ReplicaID]sickness{west0: lagging})
			c := f.prepareApply(next, "upgrade").withoutReplanning()
			f.failQueriesFor(verbHealth, 10*time.Second)
			f.assertScriptsFailIn(c, "west")
			f.assertScripts("old", "old", "old")
		},
		"a leader query that fails briefly does not change the order": func(f *testSimulator) {
			f.installWithLeader(old)
			f.mutateLocked(func() { f.declaredDatabase().leader = west0 }) // its cluster would otherwise be first
			f.sickenWhile(hasNewScript, map[regions.ReplicaID]sickness{west0: lagging})
			c := f.prepareApply(next, "upgrade").withoutReplanning()
			f.failQueriesFor(verbLeader, 10*time.Second)
			f.assertScriptsFailIn(c, "west")
			f.assertScripts("new", "new", "old")
		},
		"a health check that keeps failing is reported": func(f *testSimulator) {
			f.installWithLeader(old)
			c := f.prepareApply(next, "upgrade").withoutReplanning()
			f.failQueriesFor(verbHealth, time.Hour)
			_ = c.executePlan() // the later steps may wait for the health check
			f.assertScripts("new", "new", "new")
			assert.Equal(f.t, len(lists.Filter(c.events, func(e rollout.Event) bool { return e.Code == "scripts-partly-checked" })), 3)
		},
		"a ready replica that cannot be tested receives nothing": func(f *testSimulator) {
			f.installWithLeader(old)
			c := f.prepareApply(next, "upgrade").withoutReplanning()
			f.mutateLocked(func() {
				f.queries.exec = func([]string, *rollout.ExecResult) error { return errors.New("stream error") }
			})
			assert.Equal(f.t, f.mustFailAndGetStep(c).Payload.Hook, planner.HookScripts)
			f.assertScripts("old", "old", "old")
		},
		"a sick database receives them": func(f *testSimulator) {
			f.installWithLeader(old)
			f.sickenUntilRestarted(map[regions.ReplicaID]sickness{west0: lagging, north0: unreadyButServing})
			_ = f.prepareApply(next, "upgrade").executePlan() // the later steps may wait for the replicas
			f.assertScripts("new", "new", "new")
		},
		"a cluster without a running replica follows a test": func(f *testSimulator) {
			f.installWithLeader(old)
			f.sickenUntilRestarted(map[regions.ReplicaID]sickness{west0: crashLooping})
			f.onSelfTest(func(_, mounted string) bool { return mounted != "new" })
			f.assertScriptsFailIn(f.prepareApply(next, "upgrade"), "north")
			f.assertScripts("old", "old", "old")
		},
		"an unreachable cluster is deferred": func(f *testSimulator) {
			f.installWithLeader(old)
			bringBack := f.loseRegion(old, "north")
			c := f.prepareApply(next, "outage")
			assert.Assert(f.t, slices.ContainsFunc(c.plan.Held, func(h planner.DeferredStep) bool { return h.Step == "north/scripts" }))
			f.mustRun(c)
			bringBack()
			time.Sleep(5 * time.Minute)
			f.assertScripts("new", "old", "new")
			f.mustApply(next, "returned")
			f.assertScripts("new", "new", "new")
		},
		"an interrupted update keeps its baseline": func(f *testSimulator) {
			f.installWithLeader(old)
			f.sickenWhile(hasNewScript, map[regions.ReplicaID]sickness{west0: lagging})
			c := f.prepareApply(next, "killed")
			f.onSelfTest(func(string, string) bool { c.cancel(); return true })
			assert.Assert(f.t, errors.Is(c.executePlan(), context.Canceled))
			f.assertScripts("old", "old", "new?")
			f.onSelfTest(func(string, string) bool { return true })
			time.Sleep(2 * time.Minute)
			f.assertScriptsFailIn(f.prepareApply(next, "again"), "west")
			f.assertScripts("old", "old", "old")
		},
		"so does one whose replica has stopped since": func(f *testSimulator) {
			f.installWithLeader(old)
			c := f.prepareApply(next, "killed")
			f.onSelfTest(func(string, string) bool { c.cancel(); return true })
			assert.Assert(f.t, errors.Is(c.executePlan(), context.Canceled))
			f.onSelfTest(func(string, string) bool { return true })
			f.sickenWhile(hasNewScript, map[regions.ReplicaID]sickness{west0: crashLooping})
			f.assertScriptsFailIn(f.prepareApply(next, "again"), "west")
			f.assertScripts("old", "old", "old")
		},
		"one apply also stores the new scripts' defaults, and reports a restart that they did not announce": func(f *testSimulator) {
			f.installWithLeader(old)
			f.mutateLocked(func() { f.declaredDatabase().stored.Replicas = 0 }) // until the configuration is stored again
			f.reportWithNewScripts("new", func(stdout string) string {
				if f.declaredDatabase().stored.Replicas == 0 {
					stdout = strings.Replace(stdout, `"changes":[]`, `"changes":[{"name":"new_default","after":"1"}]`, 1)
				}
				return strings.Replace(stdout, `"loaded"`, `"podRestart":"it lacks a fix","loaded"`, 1)
			})
			c := f.prepareApply(next, "upgrade")
			f.mustRun(c)
			assert.Equal(f.t, f.declaredDatabase().stored.Replicas, 3)
			assert.Assert(f.t, slices.ContainsFunc(c.events, func(e rollout.Event) bool { return e.Code == "restart-pending" }))
			assert.DeepEqual(f.t, disruptions(f.prepareApply(next, "again").plan), restartsForFixes)
		},
		"a plan saved with other built-in scripts still runs, and leaves them alone": func(f *testSimulator) {
			w := postgresTopology().withParameter("200")
			f.installWithLeader(old)
			in := f.observeInput(old.withParameter("200"), "saved")
			in.FileTopology = w.buildTopology(f.t) // only the rendered files differ
			f.mustResumeSavedPlan(w, planner.Save(planner.Build(in), in), "later")
			f.assertServersRunWith("200")
			f.assertScripts("old", "old", "old")
		},
		"the same holds for the script of the proxies": func(f *testSimulator) {
			w := postgresTopology().withProxies("1").withParameter("200")
			earlier := old.withProxies("1").withEdit(func(t *regions.Topology) {
				t.Spec.Patches = append(t.Spec.Patches, regions.Patch{
					Target: &regions.PatchTarget{Kind: "ConfigMap", Name: "bank-proxy"},
					Patch:  "- {op: replace, path: /data/run.sh, value: old}",
				})
			})
			f.installWithLeader(earlier)
			in := f.observeInput(earlier.withParameter("200"), "saved")
			in.FileTopology = w.buildTopology(f.t)
			f.mustResumeSavedPlan(w, planner.Save(planner.Build(in), in), "later")
			f.assertServersRunWith("200")
			f.readLocked(func() {
				data, _ := f.readConfigMap("west", "bank-proxy")
				assert.Check(f.t, data["run.sh"] == "old")
			})
		},
	})
}

func TestCrashDuringScriptsUpdate(t *testing.T) {
	t.Parallel()
	old, next := postgresTopology().withScript("old"), postgresTopology().withScript("new")
	runCrashTests(t, []commandCase{{
		name: "scripts", target: next, setup: func(f *testSimulator) { f.mustApply(old, "install") },
		verify: func(f *testSimulator) {
			f.assertScripts("new", "new", "new")
			f.assertNoRestartsExcept()
			f.assertConverged(next)
		},
	}}, 1, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite},
		func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") },
		func(f *testSimulator, k commandCase) { f.mustRun(k.prepareRun(f, "again")) })
}
