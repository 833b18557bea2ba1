package fleet

import (
	"slices"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func withQuota(w wanted, quota string) wanted {
	w.edit = func(t *regions.Topology) { t.Spec.DataQuota = quota }
	return w
}

func quotaOf(quota string) wanted { return withQuota(wantEtcd(etcdOne), quota) }

// holds sets the members' data size, and reports whether a client write succeeds.
func (f *fleet) holds(size string) (written bool) {
	f.do(func() {
		f.etcd().space.data = regions.Bytes(size)
		written = etcdLimits{f.etcd()}.takesWrite()
	})
	return written
}

// fullEtcd installs an etcd that rejects writes with NOSPACE.
func fullEtcd(f *fleet) {
	f.mustApply(quotaOf("64Mi"), "install")
	if f.holds("64Mi") {
		f.t.Fatal("the database is not full")
	}
}

// writesAgain checks that the deployment has converged and accepts writes, and that the alarm was disarmed exactly once.
func (f *fleet) writesAgain(w wanted) {
	f.t.Helper()
	f.settled(w)
	f.do(func() {
		if space := f.etcd().space; !(etcdLimits{f.etcd()}).takesWrite() || space.disarmed != 1 {
			f.t.Errorf("alarms %v after %d disarm commands", space.alarms, space.disarmed)
		}
	})
}

// quotaKinds are applies that make a full database writable again.
func quotaKinds() []kind {
	raised := quotaOf("128Mi")
	return []kind{{name: "quota", prepared: fullEtcd, wanted: raised, end: func(f *fleet) { f.writesAgain(raised) }}}
}

// The alarm does not block the update that raises the quota, whether it fired before planning or during the run.
func TestQuotaIsRaised(t *testing.T) {
	t.Parallel()
	for name, at := range map[string]string{"full before the run": "", "full during the run": "east/partition/bank-0"} {
		t.Run(name, func(t *testing.T) {
			everywhere(t, func(f *fleet) {
				f.mustApply(quotaOf("64Mi"), "install")
				f.holds(map[bool]string{true: "64Mi", false: "63Mi"}[at == ""])
				raised := quotaOf("128Mi")
				c := f.prepare(raised, "raise")
				c.on = func(e rollout.Event) {
					if e.Type == rollout.EventStepStart && e.Step == at {
						f.etcd().space.data = regions.Bytes("64Mi")
						etcdLimits{f.etcd()}.takesWrite()
					}
				}
				f.must(c)
				f.writesAgain(raised)
				if got := f.tookDown(); !slices.Equal(got, updateOrder(raised)) {
					t.Errorf("taken down: %v", got)
				}
			})
		})
	}
}

// The first run is cancelled after the last restart, but before it disarms the alarm.
func TestQuotaRunEndsBeforeDisarming(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		fullEtcd(f)
		raised := quotaOf("128Mi")
		c := f.prepare(raised, "raise")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "disarm" {
				c.cancel()
			}
		}
		if err := c.execute(); err == nil || f.holds("64Mi") {
			t.Fatalf("the run ended with %v, or the alarm was cleared", err)
		}
		f.mustApply(raised, "again")
		f.writesAgain(raised)
		if got := f.tookDown(); !slices.Equal(got, updateOrder(raised)) {
			t.Errorf("taken down: %v", got)
		}
	})
}

func TestQuotaWithLargerVolumes(t *testing.T) {
	t.Parallel()
	opts := defaults()
	opts.sized = true
	simulate(t, opts, func(f *fleet) {
		fullEtcd(f)
		both := wantEtcd(etcdOne)
		both.edit = func(t *regions.Topology) { t.Spec.DataQuota, t.Spec.Storage.Size = "2Gi", "5Gi" }
		c := f.prepare(both, "both")
		if !c.plan.Resizes("north") {
			t.Fatalf("no volume is expanded: %v", c.plan.Refusals)
		}
		f.must(c)
		f.writesAgain(both)
	})
}

// Any other problem blocks the quota increase, and the alarm blocks any other update.
func TestQuotaExcusesNothingElse(t *testing.T) {
	t.Parallel()
	north := regions.ReplicaID{Cluster: "north", Pool: "bank"}
	for name, tt := range map[string]struct {
		wanted  wanted
		trouble func(*etcd)
		says    string
	}{
		"another alarm":      {quotaOf("128Mi"), func(d *etcd) { d.space.alarms = append(d.space.alarms, "CORRUPT") }, "CORRUPT"},
		"an isolated member": {quotaOf("128Mi"), func(d *etcd) { d.isolate(north) }, "bank-0.north"},
		"another update":     {quotaOf("64Mi").at(etcdTwo), func(*etcd) {}, "spec.dataQuota"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, defaults(), func(f *fleet) {
				fullEtcd(f)
				f.do(func() { tt.trouble(f.etcd()) })
				stopped(t, f.apply(tt.wanted, "update"), tt.says)
				if got := f.tookDown(); len(got) > 0 || f.holds("64Mi") {
					t.Errorf("taken down: %v; or the alarm was cleared", got)
				}
			})
		})
	}
}

// After space is freed manually, an apply disarms the alarm before its other steps.
func TestRoomMadeByHand(t *testing.T) {
	t.Parallel()
	for _, image := range []string{etcdOne, etcdTwo} {
		simulate(t, defaults(), func(f *fleet) {
			fullEtcd(f)
			if f.holds("60Mi"); !f.prepare(quotaOf("64Mi"), "too little").plan.Empty() {
				t.Error("the plan is not empty although too little space was freed")
			}
			f.holds("20Mi")
			f.mustApply(quotaOf("64Mi").at(image), "disarm")
			f.writesAgain(quotaOf("64Mi").at(image))
		})
	}
}

// A change since planning keeps the alarm active, or is at least reported.
func TestDisarmingLooksAgain(t *testing.T) {
	t.Parallel()
	corrupt := func(s *etcdSpace) { s.alarms = append(s.alarms, "CORRUPT") }
	for name, tt := range map[string]struct {
		since    func(*etcdSpace)
		says     string
		disarmed int
	}{
		"no free space":                    {func(s *etcdSpace) { s.data = regions.Bytes("63Mi") }, "63Mi", 0},
		"another alarm":                    {corrupt, "CORRUPT", 0},
		"another alarm at the last moment": {func(s *etcdSpace) { s.onDisarm = func() { corrupt(s) } }, "CORRUPT", 1},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, defaults(), func(f *fleet) {
				fullEtcd(f)
				f.holds("20Mi")
				c := f.prepare(quotaOf("64Mi"), "disarm")
				f.do(func() { tt.since(&f.etcd().space) })
				stopped(t, c.execute(), tt.says)
				f.do(func() {
					if got := f.etcd().space.disarmed; got != tt.disarmed {
						t.Errorf("disarmed %d times", got)
					}
				})
			})
		})
	}
}

func TestRollbackOfAQuota(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(quotaOf("64Mi"), "install")
		f.mustApply(quotaOf("128Mi"), "raise")
		f.holds("100Mi")
		if plan := f.rollback(quotaOf("128Mi"), "", "back").plan; !refused(plan, "quota-too-small") {
			t.Errorf("refusals: %v", plan.Refusals)
		}
		f.holds("30Mi")
		f.must(f.rollback(quotaOf("128Mi"), "", "back"))
		f.settled(quotaOf("64Mi"))
	})
}

// The member of an unreachable cluster keeps its previous quota. The others get the new one, and the alarm stays active.
func TestQuotaWhileAClusterIsSilent(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		raised := withQuota(inFive(etcdOne), "128Mi")
		f.mustApply(withQuota(inFive(etcdOne), "64Mi"), "install")
		f.holds("64Mi")
		f.do(func() { f.silence("north", true) })
		c := f.prepare(raised, "raise")
		f.must(c)
		if !slices.ContainsFunc(c.plan.Held, func(h planner.Held) bool { return h.Step == "disarm" }) || len(f.tookDown()) == 0 {
			t.Errorf("deferred: %v; taken down: %v", c.plan.Held, f.tookDown())
		}
		f.returns("north", raised)
		f.writesAgain(raised)
	})
}
