package fleet

import (
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// scenarios runs each scenario as a subtest with its own simulator.
func scenarios(t *testing.T, all map[string]func(*fleet)) {
	t.Helper()
	t.Parallel()
	for name, scenario := range all {
		t.Run(name, func(t *testing.T) { simulate(t, defaults(), scenario) })
	}
}

// Members are added, removed and added again under the same names with new volumes. No other replica restarts.
func TestMembersComeAndGo(t *testing.T) {
	upAndDown := func(few, many wanted) func(*fleet) {
		return func(f *fleet) {
			for i, w := range []wanted{few, many, few, many} {
				f.must(f.prepare(w, "run-"+string(rune('a'+i))))
				f.regrouped(w, 2*(i/2))
			}
			f.undisturbed()
		}
	}
	byZone := func(w wanted) wanted { return zoned(w, w.replicas) }
	scenarios(t, map[string]func(*fleet){
		"etcd":                upAndDown(threeMembers(), fiveMembers()),
		"etcd by zone":        upAndDown(byZone(threeMembers()), byZone(fiveMembers())),
		"secure etcd":         upAndDown(dynamic(secured(threeMembers())), dynamic(secured(fiveMembers()))),
		"cockroachdb":         upAndDown(fiveNodes(), sevenNodes()),
		"cockroachdb by zone": upAndDown(byZone(fiveNodes()), byZone(sevenNodes())),
	})
}

// One apply can move members between clusters, or remove some and update the rest.
func TestMembersGoBesideOtherChanges(t *testing.T) {
	changes := func(from, to wanted, kept int) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(from, "install")
			f.must(f.prepare(to, "change"))
			f.regrouped(to, kept)
		}
	}
	scenarios(t, map[string]func(*fleet){
		"etcd member moves":          changes(fiveMembers(), fiveMembers().with(1, 2, 2), 1),
		"etcd is updated":            changes(fiveMembers(), threeMembers().at(etcdTwo), 2),
		"etcd scales up and updates": changes(lenient(threeMembers()), lenient(fiveMembers()).at(etcdTwo), 0),
		"etcd gains a region":        changes(threeMembers(), threeMembers().and(addSouth), 0),
		"static etcd scales up":      changes(wantEtcd(etcdOne), lenient(fiveMembers()), 0),
		"static etcd scales down":    changes(inFive(etcdOne), threeMembers(), 2),
		"cockroachdb node moves":     changes(fiveNodes(), fiveNodes().with(1, 2, 2), 1),
		"cockroachdb is updated":     changes(sevenNodes(), fiveNodes().at(imageTwo), 2),
	})
}

// The rollback of a scale-up is a scale-down.
func TestRollbackOfAScaleOut(t *testing.T) {
	back := func(few, many wanted) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(few, "install")
			f.mustApply(many, "more")
			f.must(f.rollback(many, "", "back"))
			f.regrouped(few, 2)
			f.undisturbed()
		}
	}
	scenarios(t, map[string]func(*fleet){"etcd": back(threeMembers(), fiveMembers()), "cockroachdb": back(fiveNodes(), sevenNodes())})
}

// A run that resumes between two removals soaks first, as the crashed run would have.
func TestSoakBetweenRemovals(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(fiveMembers(), "install")
		f.killedWhen(f.prepare(threeMembers(), "killed"), func() bool {
			return f.anyMember(isGone)() && len(regions.Moving(f.states()...)) == 0
		})
		steps := f.prepare(threeMembers(), "again").plan.Steps
		removes := slices.IndexFunc(steps, func(s planner.Step) bool { return s.Kind == planner.KindRemove })
		if removes < 1 || !steps[removes-1].Traits().Soaks {
			t.Errorf("the run continues with %v", steps)
		}
	})
}

// The leader transfers leadership before its removal, and not to the member that is removed next.
func TestLeaderLeaves(t *testing.T) {
	leads := func(id regions.ReplicaID) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(fiveMembers(), "install")
			f.do(func() { f.etcd().lead(id) })
			f.mustApply(threeMembers(), "fewer")
			if f.regrouped(threeMembers(), 2); f.handedOver() != 1 {
				f.t.Errorf("leadership was transferred %d times", f.handedOver())
			}
		}
	}
	scenarios(t, map[string]func(*fleet){"east": leads(bankIn("east", 1)), "west": leads(bankIn("west", 1))})
}

func TestDecommissionTakesItsTime(t *testing.T) {
	scenarios(t, map[string]func(*fleet){
		"takes hours": func(f *fleet) {
			f.mustApply(sevenNodes(), "install")
			f.do(func() { f.cockroachDB().moving = 2 * time.Hour })
			began := f.now()
			f.mustApply(fiveNodes(), "fewer")
			if f.regrouped(fiveNodes(), 2); f.since(began) < 2*time.Hour {
				f.t.Errorf("the decommission took only %s", f.since(began))
			}
		},
		"stalled": func(f *fleet) {
			f.mustApply(sevenNodes(), "install")
			f.do(func() { f.cockroachDB().stalled = true })
			began := f.now()
			stopped(f.t.(*testing.T), f.apply(fiveNodes(), "fewer"), "east/bank-2")
			if pods, _, _, _ := f.left(); pods != 7+3 || f.since(began) > 10*time.Minute {
				f.t.Errorf("after %s, %d pods and StatefulSets remain", f.since(began), pods)
			}
			f.do(func() { f.cockroachDB().stalled = false })
			f.mustApply(fiveNodes(), "again")
			f.regrouped(fiveNodes(), 2)
		},
	})
}

// An interrupted change can be reverted. A removed member returns as a new member, and its previous PVC is retained.
func TestChangesOfMembersAreTakenBack(t *testing.T) {
	back := func(from, to wanted, when func(*entry) bool, kept int) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(from, "install")
			f.killedWhen(f.prepare(to, "killed"), f.anyMember(when))
			f.must(f.prepare(from, "back"))
			f.regrouped(from, kept)
			f.undisturbed()
		}
	}
	follows := func(e *entry) bool { return e.learner && e.reported }
	scenarios(t, map[string]func(*fleet){
		"decommissioning nodes":        back(sevenNodes(), fiveNodes(), isLeaving, 0),
		"decommissioned nodes":         back(sevenNodes(), fiveNodes(), isGone, 2),
		"removed member":               back(fiveMembers(), threeMembers(), isGone, 1),
		"moved member":                 back(fiveMembers(), fiveMembers().with(1, 2, 2), isGone, 2),
		"a learner without a pod":      back(threeMembers(), fiveMembers(), isLearner, 0),
		"a learner that has caught up": back(threeMembers(), fiveMembers(), follows, 1),
	})
}

func TestChangesOfMembersThatAreRefused(t *testing.T) {
	unfinished := func(many, few wanted, image string) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(many, "install")
			f.killedWhen(f.prepare(many.at(image), "update"), func() bool { return len(f.order) > 0 })
			f.isRefused(f.prepare(few.at(image), "fewer"), "update-pending")
			f.isRefused(f.prepare(few, "fewer and back"), "update-pending")
		}
	}
	scenarios(t, map[string]func(*fleet){
		"etcd during an update":        unfinished(fiveMembers(), threeMembers(), etcdTwo),
		"cockroachdb during an update": unfinished(sevenNodes(), fiveNodes(), imageTwo),
		"a member that the survival goal requires": func(f *fleet) {
			f.mustApply(fiveMembers(), "install")
			f.isRefused(f.prepare(fiveMembers().and(func(t *regions.Topology) {
				t.Spec.Regions[1].Clusters[0].Replicas = 1 // west would have half of the votes
			}), "fewer"), "breaks-promise")
		},
		"an update that three members cannot tolerate": func(f *fleet) {
			f.mustApply(wantEtcd(etcdOne), "install")
			f.isRefused(f.prepare(fiveMembers(), "at once"), "breaks-promise")
			f.mustApply(threeMembers(), "as the refusal says")
			f.mustApply(fiveMembers(), "more")
		},
		"insufficient capacity": func(f *fleet) {
			f.mustApply(sevenNodes(), "install")
			f.do(func() { f.cockroachDB().filled = 0.8 })
			f.isRefused(f.prepare(fiveNodes(), "fewer"), "no-room")
		},
		"without a region": func(f *fleet) {
			f.mustApply(fiveMembers(), "install")
			f.lose("north", true)
			f.isRefused(f.prepare(threeMembers(), "fewer"), "silent-cluster")
		},
		"a static etcd": func(f *fleet) {
			f.mustApply(inFive(etcdOne), "install")
			f.isRefused(f.prepare(wantEtcd(etcdOne), "fewer"), "members-changed")
			f.isRefused(f.replace(inFive(etcdOne), bankIn("east", 0), "replace"), "static-members")
		},
	})
}

// While a member is partially added or removed, no command takes another one down.
func TestNobodyRestartsMeanwhile(t *testing.T) {
	halfway := func(from, to wanted, when func(*entry) bool, image string) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(from, "install")
			f.killedWhen(f.prepare(to, "killed"), f.anyMember(when))
			for _, c := range []*command{
				f.restart(to, "", "restart"), f.evacuate(to, "r-west", "evacuate"), f.replace(to, bankIn("west", 0), "replace"),
			} {
				f.isRefused(c, "members-moving")
			}
			f.must(f.prepare(to.at(image), "update")) // the update runs after the membership change
			f.regrouped(to.at(image), -1)
		}
	}
	scenarios(t, map[string]func(*fleet){
		"leaving": halfway(sevenNodes(), fiveNodes(), isLeaving, imageTwo),
		"gone":    halfway(fiveMembers(), threeMembers(), isGone, etcdTwo),
		"learner": halfway(threeMembers(), lenient(fiveMembers()), isLearner, etcdTwo),
	})
}

// Without permissions on PVs, --keep-pvc-names leaves the PVCs under their names, and no later run starts a replica on them.
func TestLeaveClaims(t *testing.T) {
	leaves := func(many, few wanted) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(many, "install")
			f.do(func() { f.clusters["east"].volumesDenied = true })
			f.isRefused(f.prepare(few, "unsaid"), "volumes-denied")
			f.must(f.leavingClaims(few, "said"))
			f.regrouped(few, 2)
			if kept := f.clusters["east"].state().Kept; len(kept) != 1 || !kept[0].Left {
				f.t.Errorf("east retains %+v", kept)
			}
			f.isRefused(f.prepare(many, "more"), "claim-left")
			f.do(func() { f.clusters["east"].deleteClaim(bankIn("east", few.replicas["east"]), reclaimDelete) })
			f.must(f.prepare(many, "more"))
			f.regrouped(many, 1)
		}
	}
	scenarios(t, map[string]func(*fleet){"etcd": leaves(fiveMembers(), threeMembers()), "cockroachdb": leaves(sevenNodes(), fiveNodes())})
}

// Whatever fails at whichever step, a re-run finishes the change after the recovery.
func TestMembersChangeAmongLosses(t *testing.T) {
	t.Parallel()
	for name, c := range map[string][2]wanted{
		"join": {threeMembers(), fiveMembers()}, "remove": {fiveMembers(), threeMembers()}, "decommission": {sevenNodes(), fiveNodes()},
	} {
		t.Run(name, func(t *testing.T) {
			model := New(c[0].topology(t), Assumptions{Restart: 20 * time.Second})
			in, plan := inputOf(t, model, c[0])
			if err := model.Bring(t.Context(), in, plan); err != nil {
				t.Fatal(account(err))
			}
			_, plan = inputOf(t, model, c[1])
			steps := slices.DeleteFunc(plan.Steps, func(s planner.Step) bool { return !s.Traits().Counts && !s.Traits().Removes })
			losses := []string{"r-east", "r-north", "node:east/bank-1", "west/bank-0", "quorate"}
			for i := 0; i < len(steps)*len(losses); i += every(sampling.Size(t, 13, 4)) {
				step, loss := steps[i/len(losses)], losses[i%len(losses)]
				if o := lost(t, c[0], c[1], func(s planner.Step) bool { return s.ID == step.ID }, loss); o.Stuck != "" {
					t.Errorf("%s lost at %s: %s", loss, step.ID, o.Stuck)
				}
			}
		})
	}
}

// Every second database command loses its request or its response, and the run still succeeds.
func TestCommandsAboutMembersGetLost(t *testing.T) {
	flaky := func(from, to wanted, how fault) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(from, "install")
			c, n := f.prepare(to, "flaky"), 0
			c.fault = func(op string, _ int) fault {
				if op == "exec" {
					if n++; n%2 == 1 {
						return how
					}
				}
				return fine
			}
			f.must(c)
			f.regrouped(to, -1)
		}
	}
	scenarios(t, map[string]func(*fleet){
		"join":         flaky(threeMembers(), fiveMembers(), lostAfter),
		"remove":       flaky(fiveMembers(), threeMembers(), lostAfter),
		"decommission": flaky(sevenNodes(), fiveNodes(), lostBefore),
	})
}
