package fleet

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const removalNotAllowed = "removal-not-allowed"

func (w wanted) withProtection(value string) wanted {
	return w.and(func(t *regions.Topology) { t.Spec.ScaleInProtection = value })
}

func (w wanted) protected() wanted { return w.withProtection(regions.ScaleInProtectionEnabled) }

// allowingRemoval prepares an apply with --allow-removal.
func (f *fleet) allowingRemoval(w wanted, id string, clusters ...string) *command {
	f.t.Helper()
	_, c := f.flagged(w, id, func(in *planner.Input) { in.AllowRemoval = clusters })
	return c
}

// editRecord changes one cluster's state ConfigMap, as anyone with write access to its namespace can.
func (f *fleet) editRecord(cluster string, edit func(*regions.Record)) {
	f.do(func() { edit(&f.clusters[cluster].record); f.clusters[cluster].touch() })
}

func TestScaleInProtection(t *testing.T) {
	seven, five := sevenNodes(), fiveNodes() // east and north lose one replica each
	scenarios(t, map[string]func(*fleet){
		"every cluster must be named": func(f *fleet) {
			f.mustApply(seven.protected(), "install")
			f.isRefused(f.prepare(five.protected(), "unnamed"), removalNotAllowed)
			f.isRefused(f.allowingRemoval(five.protected(), "partly", "east", "west"), removalNotAllowed)
			_, prompted := f.flagged(five, "prompt", func(in *planner.Input) {
				in.AllowRemoval, in.PromptsForRemoval = []string{"east"}, true
			})
			assert.Check(f.t, len(prompted.plan.Refusals) == 0 && slices.Equal(prompted.plan.Removal.Unconfirmed, []string{"north"}))
			f.must(f.allowingRemoval(five.protected(), "named", "east", "north"))
			f.regrouped(five.protected(), 2)
		},
		"the first file with the field is protected": func(f *fleet) {
			f.mustApply(seven, "install")
			f.isRefused(f.prepare(five.protected(), "unnamed"), removalNotAllowed)
		},
		"only an explicit disabled turns it off, from the next run on": func(f *fleet) {
			f.mustApply(seven, "install")
			f.mustApply(seven.protected(), "enable")
			f.mustApply(seven.at(imageTwo), "without the field")
			f.isRefused(f.prepare(five.at(imageTwo), "stale"), removalNotAllowed)
			f.must(f.rollback(seven.at(imageTwo), "install", "rollback"))
			f.isRefused(f.prepare(five.withProtection(regions.ScaleInProtectionDisabled), "same run"), removalNotAllowed)
			in, disable := f.flagged(seven.withProtection(regions.ScaleInProtectionDisabled), "disable", func(*planner.Input) {})
			assert.DeepEqual(f.t, planner.WhatChanges(in, disable.plan), []regions.Change{{Kind: regions.ChangeProtection, To: "disabled"}})
			f.must(disable)
			f.must(f.prepare(five, "unprotected"))
			f.regrouped(five, 2)
		},
		"a truncated file removes no cluster": func(f *fleet) {
			f.mustApply(five.protected(), "install")
			f.mustApply(withSouth(five, 2), "added without the field")
			f.look(func() { assert.Check(f.t, f.clusters["south"].record.ScaleIn.Protected) })
			f.isRefused(f.prepare(five, "truncated"), removalNotAllowed)
			f.lose("south", true)
			f.isRefused(f.givesUp(five, "r-south", "unreachable"), removalNotAllowed)
		},
		"one cluster neither disables it nor approves": func(f *fleet) {
			f.mustApply(seven.protected(), "install")
			f.editRecord("east", func(r *regions.Record) {
				r.ScaleIn = regions.ScaleInRecord{ApprovedReplicas: []regions.ReplicaID{bankIn("east", 2), bankIn("north", 1)}}
			})
			f.isRefused(f.prepare(five, "stale"), removalNotAllowed)
		},
		"a saved plan needs the flag again": func(f *fleet) {
			f.mustApply(seven.protected(), "install")
			in, c := f.flagged(five, "save", func(in *planner.Input) { in.AllowRemoval = []string{"east", "north"} })
			saved := planner.Save(c.plan, in)
			assert.DeepEqual(f.t, saved.Basis.Overrides(), []string{"--allow-removal east", "--allow-removal north"})
			plan, _ := planner.Continue(saved, f.input(five, "without the flag"))
			assert.Check(f.t, refused(plan, removalNotAllowed))
			plan, _ = planner.Continue(saved, in)
			f.killedWhen(f.command(in, plan, "killed"), f.anyMember(isLeaving))
			f.goOnWith(five, saved, "resumed without the flag")
			f.regrouped(five, 2)
		},
	})
}

// An approval covers one removal: not a larger one, and not the same one after it has finished or was cancelled.
func TestRemovalApprovalIsNotReused(t *testing.T) {
	seven, five := sevenNodes().protected(), fiveNodes().protected()
	approved := func(f *fleet) *command { return f.allowingRemoval(five, "approved", "east", "north") }
	scenarios(t, map[string]func(*fleet){
		"larger": func(f *fleet) {
			f.mustApply(seven, "install")
			f.killedWhen(f.allowingRemoval(seven.with(2, 2, 2), "approved", "east"), f.anyMember(isLeaving))
			f.isRefused(f.prepare(seven.with(1, 2, 2), "larger"), removalNotAllowed)
		},
		"finished": func(f *fleet) {
			f.mustApply(seven, "install")
			f.killedWhen(approved(f), f.anyMember(isGone))
			f.killedWhen(f.prepare(seven, "too late to cancel"), func() bool { return len(f.database.roll) > 7 })
			f.isRefused(f.prepare(five, "stale"), removalNotAllowed)
		},
		"cancelled before it started": func(f *fleet) {
			f.mustApply(seven, "install")
			f.killedWhen(approved(f), func() bool {
				return !slices.ContainsFunc(f.names(), func(name string) bool { return !f.clusters[name].record.ScaleIn.HasApprovals() })
			})
			f.mustApply(seven, "cancel")
			f.isRefused(f.prepare(five, "stale"), removalNotAllowed)
		},
	})
}

// After a crash, a removal resumes without the flag, unless it had not changed the database yet.
func TestCrashDuringProtectedRemoval(t *testing.T) {
	t.Parallel()
	kinds := []kind{
		change("scale-down", fiveMembers().protected(), threeMembers().protected(), 2),
		southLeaves("cluster-removal", fiveNodes().protected(), 1),
	}
	begin := func(f *fleet, k kind) *command { return f.allowingRemoval(k.wanted, "killed", "east", "west", "south") }
	eachCrash(t, kinds, 61, []fault{crashBefore, crashAfter}, begin, func(f *fleet, k kind) {
		c := f.prepare(k.wanted, "again")
		if refused(c.plan, removalNotAllowed) {
			f.look(func() { assert.Check(f.t, !f.anyMember(isLeaving)() && !f.anyMember(isGone)(), f.tail()) })
			c = f.allowingRemoval(k.wanted, "named again", "east", "west", "south")
		}
		f.must(c)
	})
}

func TestPlanSummarisesRemoval(t *testing.T) {
	scenarios(t, map[string]func(*fleet){
		"names the run that added the replicas": func(f *fleet) {
			f.mustApply(fiveNodes(), "install")
			in := f.input(fiveNodes().with(3, 2, 1), "scale-up")
			c := f.command(in, planner.Build(in), "scale-up")
			c.work.Changes = planner.WhatChanges(in, c.plan)
			f.must(c)
			removal := f.prepare(fiveNodes(), "stale").plan.Removal
			assert.DeepEqual(f.t, removal.Replicas, []regions.ReplicaID{bankIn("east", 2)})
			assert.Assert(f.t, len(removal.AddedBy) == 1 && removal.AddedBy[0].Run == "scale-up", "%+v", removal)
			assert.Check(f.t, f.prepare(fiveNodes().with(3, 2, 1), "current").plan.Removal == nil)
		},
		"a file without its last region lowers the default survival goal": func(f *fleet) {
			f.mustApply(want(imageOne), "install")
			truncated := want(imageOne).and(func(t *regions.Topology) {
				t.Spec.Regions, t.Spec.Rollout.Order = t.Spec.Regions[:2], nil
				t.Spec.Survive.Failure, t.Spec.Survive.WhileUpdating = regions.FailureZone, regions.FailureNone
			})
			removal := f.prepare(truncated, "truncated").plan.Removal
			assert.DeepEqual(f.t, removal.Clusters, []string{"west"})
			assert.Equal(f.t, removal.Before.Strongest(), regions.FailureRegion)
			assert.Equal(f.t, removal.After.Strongest(), regions.FailureZone)
		},
	})
}

// A recorded membership change comes from a single cluster and is untrusted. It removes no member that the database lists, and skips no
// check.
func TestForgedMoves(t *testing.T) {
	forge := func(f *fleet, kind regions.MoveKind, withDisks bool, ids ...regions.ReplicaID) {
		for _, id := range ids {
			f.editRecord(id.Cluster, func(r *regions.Record) {
				move := regions.Move{Replica: id, Kind: kind}
				if withDisks {
					move.Members, move.Disks = []string{"99"}, regions.DisksOf(f.clusters[id.Cluster].state(), id, f.now())
				}
				r.SetMove(move)
			})
		}
	}
	isCleared := func(w wanted, kind regions.MoveKind, withDisks bool, ordinal int) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(w, "install")
			forge(f, kind, withDisks, bankIn("east", ordinal))
			c := f.prepare(w, "unchanged file")
			assert.Assert(f.t, c.plan.Removal == nil, "%+v", c.plan.Removal)
			f.must(c)
			f.regrouped(w, 0)
			f.undisturbed()
		}
	}
	scenarios(t, map[string]func(*fleet){
		"decommission":                  isCleared(sevenNodes(), regions.MoveLeaves, false, 0),
		"decommission with volumes":     isCleared(sevenNodes(), regions.MoveLeaves, true, 0),
		"member removal":                isCleared(fiveMembers(), regions.MoveLeaves, false, 0),
		"replacement":                   isCleared(sevenNodes(), regions.MoveReplaced, true, 0),
		"replacement without volumes":   isCleared(sevenNodes(), regions.MoveReplaced, false, 0),
		"member replacement":            isCleared(fiveMembers(), regions.MoveReplaced, true, 0),
		"node join":                     isCleared(sevenNodes(), regions.MoveJoins, false, 0),
		"member join":                   isCleared(fiveMembers(), regions.MoveJoins, false, 0),
		"removal of the next ordinal":   isCleared(sevenNodes(), regions.MoveLeaves, false, 3),
		"removal of an unknown replica": isCleared(sevenNodes(), regions.MoveLeaves, false, 9),
		"join of an unknown replica":    isCleared(fiveMembers(), regions.MoveJoins, false, 9),
		"survival goal": func(f *fleet) {
			f.mustApply(fiveMembers(), "install")
			forge(f, regions.MoveLeaves, false, bankIn("east", 1))
			f.isRefused(f.prepare(fiveMembers().with(2, 2, 1).and(func(t *regions.Topology) { t.Spec.Regions[1].Clusters[0].Replicas = 1 }),
				"weaker"), "breaks-promise")
		},
		"capacity": func(f *fleet) {
			f.mustApply(sevenNodes(), "install")
			forge(f, regions.MoveLeaves, false, bankIn("east", 2), bankIn("north", 1))
			in := f.input(fiveNodes(), "full")
			for i := range in.Room.Disks {
				in.Room.Disks[i].Used, in.Room.Disks[i].Free = 1<<30, 0
			}
			assert.Check(f.t, refused(planner.Build(in), "no-room"))
		},
	})
}
