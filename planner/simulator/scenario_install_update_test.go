package simulator

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner/rollout"
)

// controllerVariants returns the StatefulSet controller behaviours that a rollout must handle.
func controllerVariants() map[string]simulatorOptions {
	parallel, off, strict, slow := defaultOptions(), defaultOptions(), defaultOptions(), defaultOptions()
	off.maxUnavailableGateOff = true
	strict.strictController = true
	slow.controllerLag, slow.watchLag, slow.dnsLag = 4*time.Second, 8*time.Second, 5*time.Second
	return map[string]simulatorOptions{"parallel": parallel, "gate-off": off, "1.35.0": strict, "laggard": slow}
}

func forEachControllerVariant(t *testing.T, scenario func(*testSimulator)) {
	t.Helper()
	for _, name := range sampling.Subset(t, 1, slices.Sorted(maps.Keys(controllerVariants()))) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, controllerVariants()[name], scenario)
		})
	}
}

func installCockroach(f *testSimulator) testTopology {
	w := cockroachTopology(imageV1)
	f.mustApply(w, "install")
	f.assertConverged(w)
	return w
}

func TestInstall(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) { installCockroach(f) })
}

// Regions start in rollout order, each once the previous region's replicas are running and have DNS records.
func TestInstallInRegionOrder(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		last := -1
		for _, line := range f.log {
			for i, cluster := range rolloutOrder {
				if !strings.Contains(line, " "+cluster+"/bank-") || !strings.Contains(line, "created at") {
					continue
				}
				if i < last {
					t.Errorf("%s after a later region: %s", cluster, line)
				}
				last = i
			}
		}
		if last != len(rolloutOrder)-1 {
			t.Errorf("the last region was not seen")
		}
	})
}

func TestRollingUpdateOrder(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		f.mustApply(two, "update")
		f.assertConverged(two)
		if got, expected := f.disruptedReplicas(), expectedUpdateOrder(two); !slices.Equal(got, expected) {
			t.Errorf("taken down %v, want %v", got, expected)
		}
	})
}

// Without a health check in the profile, pod readiness is the only health gate.
func TestUpdateWithoutHealthCheck(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		two.editProfile = func(p *profiles.Profile) { p.Hooks.HealthCheck = nil }
		f.mustApply(two, "update")
		f.assertConverged(two)
	})
}

func TestUpdateWithMinReadySeconds(t *testing.T) {
	t.Parallel()
	opts := defaultOptions()
	opts.minReady = 7
	runSimulation(t, opts, func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		f.mustApply(two, "update")
		f.assertConverged(two)
	})
}

// assertRunFailedWith checks that a run stopped with a report that contains every text.
func assertRunFailedWith(t *testing.T, err error, texts ...string) {
	t.Helper()
	var s *rollout.StoppedError
	if !errors.As(err, &s) {
		t.Fatalf("the run ended with %v, want a report of where it stopped", err)
	}
	report := s.Report() + "\n" + s.Next
	for _, text := range texts {
		if !strings.Contains(report, text) {
			t.Errorf("the report does not contain %q:\n%s", text, report)
		}
	}
}

func TestBrokenImageStopsAfterOneReplica(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		installCockroach(f)
		began := time.Now()
		c := f.prepareApply(cockroachTopology(imageBroken), "bad")
		assertRunFailedWith(t, c.executePlan(), "west/bank-2", imageBroken, "2/3 ready", "ImagePull")
		if took := time.Since(began); took > 3*time.Minute {
			t.Errorf("reporting the error took %s", took)
		}
		if got := f.disruptedReplicas(); len(got) != 1 {
			t.Errorf("taken down: %v", got)
		}
		early := slices.ContainsFunc(c.events, func(e rollout.Event) bool {
			return e.Type == rollout.EventStepWait && strings.Contains(e.Message, "ErrImagePull") && strings.Contains(e.Message,
				imageBroken)
		})
		if !early {
			t.Errorf("the image was not reported during the wait")
		}
	})
}

func TestCorrectedTopologyRecovers(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		installCockroach(f)
		_ = f.runApply(cockroachTopology(imageBroken), "bad")
		three := cockroachTopology(imageV3)
		f.mustApply(three, "good")
		f.assertConverged(three)
	})
}

func TestRollbackRestartsOnlyUpdatedReplica(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		one := installCockroach(f)
		_ = f.runApply(cockroachTopology(imageBroken), "bad")
		f.mustApply(one, "back")
		f.assertConverged(one)
		if got := f.disruptedReplicas(); len(got) != 1 {
			t.Errorf("taken down while serving: %v", got)
		}
	})
}

// With OrderedReady, the controller does not replace a stuck pod. The pods here become ready without an initialised database, or the
// StatefulSet could never start.
func TestOrderedReadyPolicyRecoversFromBadImage(t *testing.T) {
	t.Parallel()
	for _, gateOff := range []bool{false, true} {
		opts := defaultOptions()
		opts.ordered, opts.maxUnavailableGateOff, opts.readyBeforeInit = true, gateOff, true
		runSimulation(t, opts, func(f *testSimulator) {
			noInit := func(p *profiles.Profile) { p.Hooks.Init, p.Hooks.HealthCheck, p.Hooks.ClusterID = nil, nil, nil }
			w := func(image string) testTopology { w := cockroachTopology(image); w.editProfile = noInit; return w }
			f.mustApply(w(imageV1), "install")
			f.database.initialised = true // the invariants apply from here on
			f.mustApply(w(imageV2), "update")
			_ = f.runApply(w(imageBroken), "bad")
			f.mustApply(w(imageV3), "good")
			for _, image := range f.podImages() {
				if image != imageV3 {
					t.Errorf("a replica runs %s", image)
				}
			}
		})
	}
}

func (f *testSimulator) podImages() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []string
	for _, name := range f.clusterNames() {
		for _, p := range f.clusters[name].pods {
			out = append(out, p.image)
		}
	}
	return out
}

// Before initialisation, pods with a bad image are replaced immediately, even twice in a row.
func TestInstallRecoversFromBadImage(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		assertRunFailedWith(t, f.runApply(cockroachTopology(imageBroken), "bad"), imageBroken)
		assertRunFailedWith(t, f.runApply(cockroachTopology("other:broken"), "worse"), "other:broken")
		f.mustApply(cockroachTopology(imageV2), "good")
		f.assertConverged(cockroachTopology(imageV2))
	})
}

// The state ConfigMap records which run started the initialisation and on which replica, in case that run crashes.
func TestInitialisationIntentIsRecorded(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(cockroachTopology(imageV1), "install")
		for name, c := range f.clusters {
			if d := c.stateConfigMap.Database; d.IntentRun != "install" || d.IntentReplica != d.Slots[0].String() {
				t.Errorf("%s: %+v", name, d)
			}
		}
	})
}
