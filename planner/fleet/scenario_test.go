package fleet

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner/rollout"
)

// worlds returns the StatefulSet controller behaviours that a rollout must handle.
func worlds() map[string]options {
	parallel, off, strict, slow := defaults(), defaults(), defaults(), defaults()
	off.gateOff = true
	strict.strict = true
	slow.controllerLag, slow.watchLag, slow.nameLag = 4*time.Second, 8*time.Second, 5*time.Second
	return map[string]options{"parallel": parallel, "gate-off": off, "1.35.0": strict, "laggard": slow}
}

func everywhere(t *testing.T, scenario func(*fleet)) {
	t.Helper()
	for _, name := range sampling.Subset(t, 1, slices.Sorted(maps.Keys(worlds()))) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, worlds()[name], scenario)
		})
	}
}

func installed(f *fleet) wanted {
	w := want(imageOne)
	f.mustApply(w, "install")
	f.settled(w)
	return w
}

func TestInstall(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) { installed(f) })
}

// Regions start in rollout order, each once the previous region's replicas are running and have DNS records.
func TestInstallInRegionOrder(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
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

func TestUpdate(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		f.mustApply(two, "update")
		f.settled(two)
		if got, expected := f.tookDown(), updateOrder(two); !slices.Equal(got, expected) {
			t.Errorf("taken down %v, want %v", got, expected)
		}
	})
}

// Without a health check in the profile, pod readiness is the only health gate.
func TestUpdateWithoutGate(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		two.profile = func(p *kustomize.Profile) { p.Hooks.Gate = nil }
		f.mustApply(two, "update")
		f.settled(two)
	})
}

func TestUpdateWithMinReadySeconds(t *testing.T) {
	t.Parallel()
	opts := defaults()
	opts.minReady = 7
	simulate(t, opts, func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		f.mustApply(two, "update")
		f.settled(two)
	})
}

// stopped checks that a run stopped with a report that contains every text.
func stopped(t *testing.T, err error, texts ...string) {
	t.Helper()
	var s *rollout.Stopped
	if !errors.As(err, &s) {
		t.Fatalf("the run ended with %v, want a report of where it stopped", err)
	}
	account := s.Account() + "\n" + s.Next
	for _, text := range texts {
		if !strings.Contains(account, text) {
			t.Errorf("the report does not contain %q:\n%s", text, account)
		}
	}
}

func TestBrokenImageStopsAfterOneReplica(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		installed(f)
		began := time.Now()
		c := f.prepare(want(imageBad), "bad")
		stopped(t, c.execute(), "west/bank-2", imageBad, "2/3 ready", "ImagePull")
		if took := time.Since(began); took > 3*time.Minute {
			t.Errorf("reporting the error took %s", took)
		}
		if got := f.tookDown(); len(got) != 1 {
			t.Errorf("taken down: %v", got)
		}
		early := slices.ContainsFunc(c.events, func(e rollout.Event) bool {
			return e.Type == rollout.EventStepWait && strings.Contains(e.Message, "ErrImagePull") && strings.Contains(e.Message, imageBad)
		})
		if !early {
			t.Errorf("the image was not reported during the wait")
		}
	})
}

func TestCorrectedTopologyRecovers(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		installed(f)
		_ = f.apply(want(imageBad), "bad")
		three := want(imageThree)
		f.mustApply(three, "good")
		f.settled(three)
	})
}

func TestRollbackRestartsOnlyWhatHadLeft(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		one := installed(f)
		_ = f.apply(want(imageBad), "bad")
		f.mustApply(one, "back")
		f.settled(one)
		if got := f.tookDown(); len(got) != 1 {
			t.Errorf("taken down while serving: %v", got)
		}
	})
}

// With OrderedReady, the controller does not replace a stuck pod. The pods here become ready without an initialised database, or the
// StatefulSet could never start.
func TestOrderedReady(t *testing.T) {
	t.Parallel()
	for _, gateOff := range []bool{false, true} {
		opts := defaults()
		opts.ordered, opts.gateOff, opts.selfReady = true, gateOff, true
		simulate(t, opts, func(f *fleet) {
			noInit := func(p *kustomize.Profile) { p.Hooks.Init, p.Hooks.Gate, p.Hooks.ClusterID = nil, nil, nil }
			w := func(image string) wanted { w := want(image); w.profile = noInit; return w }
			f.mustApply(w(imageOne), "install")
			f.database.initialised = true // the invariants apply from here on
			f.mustApply(w(imageTwo), "update")
			_ = f.apply(w(imageBad), "bad")
			f.mustApply(w(imageThree), "good")
			for _, image := range f.images() {
				if image != imageThree {
					t.Errorf("a replica runs %s", image)
				}
			}
		})
	}
}

func (f *fleet) images() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []string
	for _, name := range f.names() {
		for _, p := range f.clusters[name].pods {
			out = append(out, p.image)
		}
	}
	return out
}

// Before initialisation, pods with a bad image are replaced immediately, even twice in a row.
func TestWrongImageAtInstallation(t *testing.T) {
	t.Parallel()
	everywhere(t, func(f *fleet) {
		stopped(t, f.apply(want(imageBad), "bad"), imageBad)
		stopped(t, f.apply(want("other:broken"), "worse"), "other:broken")
		f.mustApply(want(imageTwo), "good")
		f.settled(want(imageTwo))
	})
}

// The state ConfigMap records which run started the initialisation and on which replica, in case that run crashes.
func TestInitialisationIsOnRecord(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(want(imageOne), "install")
		for name, c := range f.clusters {
			if d := c.record.Database; d.IntentRun != "install" || d.IntentReplica != d.Slots[0].String() {
				t.Errorf("%s: %+v", name, d)
			}
		}
	})
}
