package fleet

import (
	"errors"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func bankIn(cluster string, ordinal int) regions.ReplicaID {
	return regions.ReplicaID{Cluster: cluster, Pool: "bank", Ordinal: ordinal}
}

// loseDisk prepares an apply with --discard-volume.
func (f *fleet) loseDisk(w wanted, id regions.ReplicaID, run string) *command {
	in := f.input(w, run)
	in.LoseDisk = id
	return f.command(in, planner.Build(in), run)
}

// renewDisks runs an apply with --discard-volume for each terminating PVC in turn, and returns their number.
func (f *fleet) renewDisks(w wanted, run string) (renewed int) {
	f.t.Helper()
	for _, name := range f.names() {
		for _, claim := range f.clusters[name].claimStates() {
			_, ordinal, _ := regions.ClaimReplica(claim.Name, []string{"bank"})
			if claim.Terminating {
				f.must(f.loseDisk(w, bankIn(name, ordinal), run+"-"+name+"-"+claim.Name))
				renewed++
			}
		}
	}
	return renewed
}

// All PVCs of a cluster are deleted. No update restarts a replica there until the user has named each one with --discard-volume.
func TestDeletedClaims(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := installed(f)
		f.do(func() {
			for ordinal := range w.replicas["east"] {
				f.clusters["east"].deleteClaim(bankIn("east", ordinal), regions.Retain)
			}
		})
		two := want(imageTwo)
		before := len(f.tookDown())
		f.mustApply(two, "elsewhere")
		if took := f.tookDown()[before:]; len(took) != 6 || slices.ContainsFunc(took, func(id regions.ReplicaID) bool {
			return id.Cluster == "east"
		}) {
			t.Errorf("the update took down %v", took)
		}
		f.renewDisks(two, "renew")
		if took := f.tookDown()[before+6:]; len(took) != w.replicas["east"] {
			t.Errorf("replacing volumes took down %v", took)
		}
		f.mustApply(two, "update")
		f.settled(two)
	})
}

// The run fails before it takes that replica down.
func TestClaimDeletedDuringARun(t *testing.T) {
	t.Parallel()
	last := bankIn("north", 0)
	for name, begin := range map[string]func(*fleet, wanted) *command{
		"update":     func(f *fleet, _ wanted) *command { return f.prepare(want(imageTwo), "update") },
		"evacuation": func(f *fleet, w wanted) *command { return f.evacuate(w, "r-north", "evacuation") },
		"drill":      func(f *fleet, w wanted) *command { return f.failover(w, "drill") },
	} {
		simulate(t, defaults(), func(f *fleet) {
			w := installed(f)
			c := begin(f, w)
			id := last
			if name == "drill" {
				id = bankIn("east", 0)
			}
			f.after(2*time.Second, func() { f.clusters[id.Cluster].deleteClaim(id, "Delete") })
			if err := c.execute(); !errors.Is(err, rollout.ErrOutdated) {
				t.Errorf("%s: the run ended with %v", name, err)
			}
			if slices.Contains(f.tookDown(), id) || f.diskOf(id) == nil {
				t.Errorf("%s: %s was taken down", name, id)
			}
		})
	}
}

// After a crash at any write, a re-run resumes, and finishes once the data is fully replicated.
func TestCrashesWhileADiskIsLost(t *testing.T) {
	t.Parallel()
	id := bankIn("west", 1)
	for at, ended, stride := 1, false, sampling.Size(t, 29, 1); !ended; at += stride {
		simulate(t, defaults(), func(f *fleet) {
			w := installed(f)
			f.do(func() { f.clusters["west"].deleteClaim(id, regions.Retain) })
			c := f.loseDisk(w, id, "killed")
			c.fault = func(_ string, n int) fault {
				if n == at {
					return crashAfter
				}
				return fine
			}
			if ended = c.execute() == nil; !ended {
				time.Sleep(2 * leaseTTL)
				f.must(f.loseDisk(w, id, "again"))
			}
			if f.database.members[id].emptied || len(f.clusters["west"].going) > 0 {
				t.Errorf("killed at write %d: the data of %s is not intact", at, id)
			}
			f.settled(w)
		})
	}
}

// Deleting a namespace deletes its replicas. Nothing is planned in that cluster until the namespace is gone; then they are recreated.
func TestDeletedNamespace(t *testing.T) {
	t.Parallel()
	for name, during := range map[string]bool{"between runs": false, "during a run": true} {
		simulate(t, defaults(), func(f *fleet) {
			w := installed(f)
			two := want(imageTwo)
			if during {
				f.after(3*time.Minute, func() { f.clusters["west"].terminateNamespace() })
				if err := f.apply(two, "update"); err == nil {
					t.Errorf("%s: the run did not notice", name)
				}
				w = two
			} else {
				f.do(func() { f.clusters["west"].terminateNamespace() })
				plan := f.prepare(two, "meanwhile").plan
				if going := plan.NamespacesGoing(); !slices.Equal(going, []string{"west"}) || plan.Summary.Disruptive > 0 {
					t.Errorf("%s: terminating %v, %d replicas restart", name, going, plan.Summary.Disruptive)
				}
			}
			time.Sleep(time.Minute)
			f.do(f.copyElsewhere)
			f.mustApply(w, "back")
			f.settled(w)
		})
	}
}

// copyElsewhere simulates the database re-replicating their data to the remaining replicas.
func (f *fleet) copyElsewhere() {
	for _, m := range f.database.members {
		if last := len(m.troubles) - 1; !m.up && m.troubles[last].to.IsZero() {
			m.troubles[last].to = f.now()
		}
	}
}

// A CA rotation restarts every replica. One that lost its volume in that restart would not trust the others.
func TestRotationWaitsForDisks(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := secured(wantEtcd(etcdOne))
		f.mustApply(w, "install")
		for _, rotation := range []planner.Rotation{planner.RotateAuthority, planner.RotateCertificates} {
			if refused := planner.RefuseRotation(f.rotation(w, "before", ""), rotation); refused != nil {
				t.Errorf("%s: refused with %+v", rotation, refused.Refusals)
			}
		}
		f.do(func() { f.clusters["east"].deleteClaim(bankIn("east", 0), regions.Retain) })
		if planner.RefuseRotation(f.rotation(w, "authority", ""), planner.RotateAuthority) == nil {
			t.Error("the CA would be replaced")
		}
		if refused := planner.RefuseRotation(f.rotation(w, "certificates", ""), planner.RotateCertificates); refused != nil {
			t.Errorf("new certificates are refused with %+v", refused.Refusals)
		}
	})
}
