package fleet

import (
	"sync"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// kind is a command under test, with its initial state and its target topology.
type kind struct {
	name     string
	prepared func(*fleet)
	wanted   wanted
	// command prepares both the run that crashes and the re-run. If nil, they apply the target.
	command func(f *fleet, id string) *command
	// after is an optional event that convergence depends on, such as the recovery of a region.
	after func(*fleet)
	// end checks the final state. If nil, the deployment must have converged to the target.
	end func(*fleet)
}

func (k kind) begins(f *fleet, id string) *command {
	f.t.Helper()
	if k.command != nil {
		return k.command(f, id)
	}
	return f.prepare(k.wanted, id)
}

func (k kind) ends(f *fleet) {
	f.t.Helper()
	if k.end != nil {
		k.end(f)
		return
	}
	f.settled(k.wanted)
}

// kinds use the smallest deployments that tolerate the loss of a region, to limit the number of crash points.
func kinds() []kind {
	small := func(image string) wanted {
		w := want(image)
		w.replicas = map[string]int{"east": 2, "west": 2, "north": 1}
		return w
	}
	bigger := small(imageOne)
	bigger.replicas = map[string]int{"east": 3, "west": 2, "north": 2}
	one := func(f *fleet) { f.mustApply(small(imageOne), "install") }
	bare, bareBigger := withoutLooks(small(imageOne)), withoutLooks(bigger)
	return []kind{
		{name: "install", prepared: func(*fleet) {}, wanted: small(imageOne)},
		{name: "install-inside", prepared: func(*fleet) {}, wanted: wantInside(imageOne)},
		{name: "update", prepared: one, wanted: small(imageTwo)},
		{name: "scale-out", prepared: one, wanted: bigger},
		{name: "scale-out-bare", prepared: func(f *fleet) { f.mustApply(bare, "install") }, wanted: bareBigger},
		{name: "static-install", prepared: func(*fleet) {}, wanted: wantEtcd(etcdOne)},
		{name: "handover", prepared: func(f *fleet) { installedEtcd(f, nil, "west/bank-0") }, wanted: wantEtcd(etcdTwo)},
		{name: "restart", prepared: func(f *fleet) { one(f); f.deletes("east", "west") }, wanted: small(imageOne)},
		{name: "restart-static", prepared: func(f *fleet) {
			installedEtcd(f, nil, "")
			f.deletes("east", "west")
		}, wanted: wantEtcd(etcdOne)},
		{name: "recovery", prepared: func(f *fleet) { one(f); _ = f.apply(small(imageBad), "bad") }, wanted: small(imageThree)},
	}
}

// moreKinds are rollbacks, and runs while a whole region or only its API server is unreachable.
func moreKinds() []kind {
	one, two := want(imageOne), want(imageTwo)
	one.replicas = map[string]int{"east": 2, "west": 2, "north": 1}
	two.replicas = one.replicas
	bad, bigger := two, one
	bad.image = imageBad
	bigger.replicas = map[string]int{"east": 3, "west": 3, "north": 1}
	former, newer := inFive("etcd:v3.6.1"), inFive("etcd:v3.6.2")
	returns := func(w wanted) func(*fleet) { return func(f *fleet) { f.returns("north", w) } }
	return []kind{
		{name: "rollback", wanted: one, prepared: func(f *fleet) {
			f.mustApply(one, "install")
			f.mustApply(two, "upgrade")
		}, command: func(f *fleet, id string) *command {
			return f.rollback(two, "", id)
		}},
		{name: "rollback-of-a-failure", wanted: one, prepared: func(f *fleet) {
			f.mustApply(one, "install")
			_ = f.apply(bad, "upgrade")
		}, command: func(f *fleet, id string) *command {
			return f.rollback(bad, "", id)
		}},
		{name: "update-without-a-region", wanted: newer, prepared: func(f *fleet) {
			f.mustApply(former, "install")
			f.lose("north", true)
		}, after: returns(newer)},
		{name: "scale-out-without-a-region", wanted: bigger, prepared: func(f *fleet) {
			f.mustApply(one, "install")
			f.do(func() { f.silence("north", true) })
		}, after: returns(bigger)},
		{name: "rollback-without-a-region", wanted: former, prepared: func(f *fleet) {
			f.mustApply(former, "install")
			f.mustApply(newer, "upgrade")
			f.lose("north", true)
		}, command: func(f *fleet, id string) *command {
			return f.rollback(newer, "", id)
		}, after: returns(former)},
	}
}

// otherKinds cover drills, volume deletion, quota increases, certificate rotation, evacuation, restart and destroy.
func otherKinds() []kind {
	out := append(append(drillKinds(), discardKinds()...), quotaKinds()...)
	secure, plain := map[string]wanted{"": secured(inFives(imageOne))}, map[string]wanted{"": inFives(imageOne)}
	if thorough() {
		secure["-static"], plain["-static"] = secured(wantEtcd(etcdOne)), inFive(etcdOne)
	}
	for name, w := range secure {
		installed := func(f *fleet) { f.mustApply(w, "install") }
		replaces := func(f *fleet) { installed(f); f.must(f.rotates(w, "begins", planner.RotateAuthority)) }
		done := func(f *fleet) { f.rotated(w) }
		rotates := func(rotation planner.Rotation) func(*fleet, string) *command {
			return func(f *fleet, id string) *command { return f.rotates(w, id, rotation) }
		}
		out = append(out,
			kind{name: "rotate" + name, wanted: w, prepared: installed, end: done, command: rotates(planner.RotateCertificates)},
			kind{name: "rotate-ca" + name, wanted: w, prepared: installed, end: done, command: rotates(planner.RotateAuthority)},
			kind{
				name: "rotate-finish" + name, wanted: w, prepared: replaces, command: rotates(planner.RotateFinish), end: (*fleet).replaced,
			},
		)
	}
	for name, w := range plain {
		installed := func(f *fleet) { f.mustApply(w, "install") }
		gone := func(f *fleet) { f.gone(w, "east"); f.must(f.restore(w, "r-east", "back")); f.settled(w) }
		out = append(out,
			kind{name: "evacuate" + name, wanted: w, prepared: installed, end: gone, command: func(f *fleet, id string) *command {
				return f.evacuate(w, "r-east", id)
			}},
			kind{name: "restore" + name, wanted: w, prepared: func(f *fleet) {
				installed(f)
				f.must(f.evacuate(w, "r-east", "away"))
			}, command: func(f *fleet, id string) *command {
				return f.restore(w, "r-east", id)
			}},
			restartKind(name, w),
			kind{name: "destroy" + name, wanted: w, prepared: installed, end: func(f *fleet) {
				f.destroyed(w, false)
			}, command: func(f *fleet, id string) *command {
				return f.destroy(w, id, false)
			}},
			kind{name: "destroy-data" + name, wanted: w, prepared: installed, end: func(f *fleet) {
				f.destroyed(w, true)
			}, command: func(f *fleet, id string) *command {
				return f.destroy(w, id, true)
			}},
		)
	}
	return out
}

// restartKind is `quorate restart`. Each replica restarts once, wherever the run crashes.
func restartKind(name string, w wanted) kind {
	before := map[*fleet]map[regions.ReplicaID]string{}
	var mu sync.Mutex
	return kind{name: "restart-asked" + name, wanted: w, prepared: func(f *fleet) {
		f.mustApply(w, "install")
		uids, _ := f.pods()
		mu.Lock()
		defer mu.Unlock()
		before[f] = uids
	}, end: func(f *fleet) {
		mu.Lock()
		uids := before[f]
		delete(before, f)
		mu.Unlock()
		f.once(uids)
		f.settled(w)
	}, command: func(f *fleet, id string) *command {
		return f.restart(w, "", id)
	}}
}

// inFives returns the smallest CockroachDB topology (2+2+1) that tolerates the loss of a region.
func inFives(image string) wanted {
	w := want(image)
	w.replicas = map[string]int{"east": 2, "west": 2, "north": 1}
	return w
}

// rotates prepares `quorate certs rotate`, or an empty plan if the crashed run had already finished.
func (f *fleet) rotates(w wanted, id string, rotation planner.Rotation) *command {
	f.t.Helper()
	in := f.rotation(w, id, "")
	refused := planner.RefuseRotation(in, rotation)
	if refused == nil {
		return f.rotate(w, id, rotation)
	}
	if id != "again" || !refused.Empty() {
		f.t.Errorf("%s is refused: %+v\n%s", rotation, refused.Refusals, f.tail())
	}
	return f.command(in, &planner.Plan{}, id)
}

// rotated checks that the plan is empty and that all replicas trust each other.
func (f *fleet) rotated(w wanted) {
	f.t.Helper()
	if plan := planner.Build(f.rotation(w, "later", "")); !plan.Empty() {
		f.t.Errorf("steps remain: %+v\n%s", plan.Steps, f.tail())
	}
	f.trusted("the last one")
	f.recordsTrust()
}

// destroyed checks that nothing remains but the PVCs, unless the data was deleted too, and that an apply restores the database from them.
func (f *fleet) destroyed(w wanted, data bool) {
	f.t.Helper()
	pods, claims, records, objects := f.left()
	if kept := map[bool]int{false: 5}[data]; pods+len(objects) > 0 || claims != kept || data && records > 0 {
		f.t.Errorf("%d pods, %d PVCs, %d state ConfigMaps and %v remain", pods, claims, records, objects)
	}
	if !data {
		f.mustApply(w, "back")
		f.settled(w)
	}
}

// drillKinds are drills. A drill requires a healthy deployment, so after a crash the re-run first restores the region and applies.
func drillKinds() []kind {
	w := inFives(imageOne)
	w.soak = "1m"
	drill := func(prepare func(*fleet, string) *command) func(*fleet, string) *command {
		return func(f *fleet, id string) *command {
			if id == "again" {
				time.Sleep(2 * faultPatience)
				f.must(f.restore(w, "r-east", "back")) // a no-op unless the region was evacuated
				f.lookedAt(w)
			}
			return prepare(f, id)
		}
	}
	installed := func(f *fleet) { f.mustApply(w, "install") }
	return []kind{
		{name: "drill", wanted: w, prepared: installed, command: drill(func(f *fleet, id string) *command {
			in := f.input(w, id)
			lost := planner.Drill{
				What: "region r-east", Fault: planner.FaultStop, Replicas: replicasOf(in, "r-east"), Before: time.Minute,
				Hold: 5 * time.Minute, After: time.Minute,
			}
			return f.command(in, planner.BuildDrill(in, lost), id)
		})},
		{name: "failover", wanted: w, prepared: installed, command: drill(func(f *fleet, id string) *command { return f.failover(w, id) })},
	}
}

// lookedAt applies the unchanged topology. That run must check the health of replicas that a crashed run restarted without verifying
// them.
func (f *fleet) lookedAt(w wanted) {
	f.t.Helper()
	f.mustApply(w, "look")
	f.mu.Lock()
	defer f.mu.Unlock()
	if now := "the database is well with " + f.seen.serving(f.Fleet); f.seen.anew(f.Fleet) && f.seen.lasted[now] == 0 {
		f.t.Errorf("never verified that %s\n%s", now, f.tail())
	}
}
