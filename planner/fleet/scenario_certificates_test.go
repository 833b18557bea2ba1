package fleet

import (
	"fmt"
	"testing"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

func secured(w wanted) wanted {
	w.edit = func(t *regions.Topology) { t.Spec.TLS.Mode = regions.TLSBuiltin }
	return w
}

// rotation returns the planner's input for `quorate certs rotate`. An empty rotation stands for any other command.
func (f *fleet) rotation(w wanted, id string, rotation planner.Rotation) planner.Input {
	f.t.Helper()
	in := f.input(w, id)
	in.Rotation, in.CA = rotation, f.authorityFound()
	if planner.MarkTrust(in) {
		in = f.Observe(in)
	}
	return in
}

func (f *fleet) rotate(w wanted, id string, rotation planner.Rotation) *command {
	f.t.Helper()
	in := f.rotation(w, id, rotation)
	return f.command(in, planner.Build(in), id)
}

// authorityFound returns the state of the CA as `quorate certs rotate` reads it.
func (f *fleet) authorityFound() planner.CA {
	out := planner.CA{Asked: true}
	var witnesses []certificates.Witness
	f.do(func() {
		for _, ca := range []*certificates.CA{f.ca.Present, f.ca.Next} {
			if ca != nil {
				out.Kept += string(ca.Certificate())
			}
		}
		if f.ca.Present.Lost() {
			out.Replaces = f.ca.From(f.ca.Since)
		}
		for name, c := range f.clusters {
			if c.certificates != nil {
				witnesses = append(witnesses, certificates.Witness{Cluster: name, Replica: "bank-0", Trusted: c.certificates.Trusted})
			}
		}
	})
	out.Trust = certificates.Agreed(witnesses)
	return out
}

// A CA whose key is lost from all clusters is rotated like any other. Running replicas always trust every cluster's certificates,
// wherever the run crashes and even if another rotation was in progress.
func TestReplaceALostAuthority(t *testing.T) {
	t.Parallel()
	for name, w := range map[string]wanted{"cockroachdb": secured(want(imageOne)), "etcd": secured(wantEtcd(etcdOne))} {
		for _, begun := range []bool{false, true} {
			for _, dies := range sampling.Subset(t, 1, []int{0, 1, 2, 3, 4, 5, 7, 9, 12, 16, 21, 28}) {
				t.Run(fmt.Sprint(name, " ", begun, " ", dies), func(t *testing.T) {
					t.Parallel()
					simulate(t, defaults(), func(f *fleet) { f.replacesLost(w, begun, dies) })
				})
			}
		}
	}
}

func (f *fleet) replacesLost(w wanted, begun bool, dies int) {
	f.t.Helper()
	f.mustApply(w, "install")
	if begun {
		if err := f.rotate(w, "begun", planner.RotateAuthority).execute(); err != nil {
			f.t.Fatal(account(err))
		}
	}
	f.do(func() { f.ca, f.lostCA = certificates.Authorities{}, f.clusters["west"].certificates.Trusted })
	if plan := planner.Build(f.rotation(w, "renew", planner.RotateCertificates)); len(plan.Refusals) == 0 {
		f.t.Errorf("certificates are renewed by a CA whose key is lost: %+v", plan.Steps)
	}
	for _, rotation := range []planner.Rotation{planner.RotateAuthority, planner.RotateFinish} {
		for _, dies := range []int{dies, 0} {
			refused := planner.RefuseRotation(f.rotation(w, "asked", ""), rotation)
			again := dies == 0
			if refused != nil && !again {
				f.t.Fatalf("%s is refused: %+v\n%s", rotation, refused.Refusals, f.tail())
			}
			if refused != nil {
				break // the first run finished
			}
			c := f.rotate(w, string(rotation), rotation)
			c.fault = func(_ string, number int) fault {
				if number == dies {
					return crashAfter
				}
				return fine
			}
			if err := c.execute(); err != nil && !c.dead {
				f.t.Fatalf("%s: %s\n%s", rotation, account(err), f.tail())
			}
		}
		between := rotation == planner.RotateAuthority
		if refused := planner.RefuseRotation(f.rotation(w, "renew", ""), planner.RotateCertificates); (refused != nil) != between {
			f.t.Errorf("after %s, certificates that clients may not trust yet are issued: %t", rotation, refused == nil)
		}
	}
	f.trusted("the last one")
	f.recordsTrust()
	for _, name := range f.names() {
		given := f.clusters[name].certificates
		if trusted, err := certificates.Parse([]byte(given.Trusted)); err != nil || len(trusted) != 1 ||
			(certificates.Trust{Trusted: given.Trusted}).Includes(f.lostCA) {
			f.t.Errorf("%s trusts %d CAs at the end (%v)\n%s", name, len(trusted), err, f.tail())
		}
	}
}

// The topology file may be stale, so rotating a lost CA must not remove replicas or clusters that the file lacks.
func TestLostAuthorityTakesNothingOut(t *testing.T) {
	three := dynamic(secured(wantEtcd(etcdOne)))
	lacks := func(installed wanted, mishap func(*fleet)) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(installed, "install")
			mishap(f)
			f.do(func() { f.ca, f.lostCA = certificates.Authorities{}, f.clusters["west"].certificates.Trusted })
			refused := planner.RefuseRotation(f.rotation(three, "asked", ""), planner.RotateAuthority)
			if refused == nil || len(refused.Steps) > 0 || len(refused.Refusals) != 1 || refused.Refusals[0].Code != "rotation-refused" {
				f.t.Errorf("the rotation returned %+v", refused)
			}
		}
	}
	scenarios(t, map[string]func(*fleet){
		"replicas":           lacks(three.with(2, 2, 1), func(*fleet) {}),
		"a cluster":          lacks(withSouth(three, 2), func(*fleet) {}),
		"an emptied cluster": lacks(withSouth(three, 1), func(f *fleet) { f.rebuild("south", "uid-south") }),
	})
}

// replaced checks that the second CA issued every replica's certificates, and that no replica trusts another CA.
func (f *fleet) replaced() {
	f.t.Helper()
	for _, name := range f.names() {
		given := f.clusters[name].certificates
		if trusted, err := certificates.Parse([]byte(given.Trusted)); err != nil || len(trusted) != 1 || given.Generation != 3 {
			f.t.Errorf("%s trusts %d CAs in generation %d (%v)\n%s", name, len(trusted), given.Generation, err, f.tail())
		}
	}
	f.trusted("the last one")
	f.recordsTrust()
}

// recordsTrust checks that each state ConfigMap records the CAs that the cluster's replicas trust.
func (f *fleet) recordsTrust() {
	f.t.Helper()
	for _, name := range f.names() {
		if got, want := f.clusters[name].record.Trust, (regions.TrustRecord{Trusted: f.clusters[name].certificates.Trusted}); got != want {
			f.t.Errorf("%s records %+v, but its replicas trust %s", name, got, want.Trusted)
		}
	}
}

// For each new certificate, the simulator checks that every running replica trusts the certificates of all clusters. After a crash at any
// point, a re-run resumes the rotation.
func TestReplaceTheAuthority(t *testing.T) {
	t.Parallel()
	for name, w := range map[string]wanted{"cockroachdb": secured(want(imageOne)), "etcd": secured(wantEtcd(etcdOne))} {
		for _, dies := range sampling.Subset(t, 2, []int{0, 1, 2, 3, 4, 5, 6, 8, 10, 13, 17, 20, 24, 28, 32, 36, 40}) {
			t.Run(fmt.Sprint(name, " ", dies), func(t *testing.T) {
				t.Parallel()
				simulate(t, defaults(), func(f *fleet) {
					f.mustApply(w, "install")
					for _, rotation := range []planner.Rotation{planner.RotateAuthority, planner.RotateFinish} {
						c := f.rotate(w, string(rotation), rotation)
						c.fault = func(_ string, number int) fault {
							if number == dies {
								return crashAfter
							}
							return fine
						}
						err := c.execute()
						if (err != nil) != (dies > 0 && c.dead) {
							t.Fatalf("%s: %s\n%s", rotation, account(err), f.tail())
						}
						if err == nil {
							continue
						}
						in := f.rotation(w, "again", "")
						ended := planner.Build(in).Empty() && f.clusters["west"].certificates.Generation > 0
						if refused := planner.RefuseRotation(in, rotation); refused != nil && !ended {
							t.Errorf("%s cannot be repeated: %+v", rotation, refused.Refusals)
						}
						if err := f.rotate(w, "again", rotation).execute(); err != nil {
							t.Fatalf("%s again: %s\n%s", rotation, account(err), f.tail())
						}
					}
					f.replaced()
				})
			})
		}
	}
}

// No stage of a CA rotation may roll out a pending upgrade.
func TestRotationDoesNothingElse(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		one, two := secured(want(imageOne)), secured(want(imageTwo))
		f.mustApply(one, "install")
		for _, next := range []planner.Rotation{planner.RotateAuthority, planner.RotateFinish, ""} {
			for _, rotation := range []planner.Rotation{planner.RotateCertificates, planner.RotateAuthority, planner.RotateFinish} {
				if refused := planner.RefuseRotation(f.rotation(two, "upgrade", ""), rotation); refused == nil {
					t.Errorf("before %q, %s would upgrade the database", next, rotation)
				}
			}
			if next == "" {
				break
			}
			if err := f.rotate(one, string(next), next).execute(); err != nil {
				t.Fatal(account(err))
			}
		}
	})
}

func TestRotateCertificates(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := secured(want(imageOne))
		f.mustApply(w, "install")
		before := map[string]string{}
		for _, name := range f.names() {
			before[name] = f.clusters[name].certificates.Chains["node"]
		}
		c := f.rotate(w, "rotate", planner.RotateCertificates)
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		for _, s := range c.plan.Steps {
			if s.Disruptive() {
				t.Errorf("%s restarts %v", s.ID, s.Disrupts)
			}
		}
		for _, name := range f.names() {
			if f.clusters[name].certificates.Chains["node"] == before[name] {
				t.Errorf("%s still has its previous certificates", name)
			}
		}
		f.settled(w)
	})
}

// Wherever a CA rotation was interrupted, its next stage starts only when every cluster is reachable.
func TestNoStageBesideASilentRegion(t *testing.T) {
	t.Parallel()
	for _, dies := range []int{0, 4, 8, 13, 20, 28} {
		simulate(t, defaults(), func(f *fleet) {
			w := secured(want(imageOne))
			f.mustApply(w, "install")
			if err := f.rotate(w, "begun", planner.RotateAuthority).execute(); err != nil {
				t.Fatal(account(err))
			}
			c := f.rotate(w, "ends", planner.RotateFinish)
			c.fault = func(_ string, number int) fault {
				if number == dies {
					return crashAfter
				}
				return fine
			}
			_ = c.execute()
			highest := 0
			for _, name := range f.names() {
				highest = max(highest, f.clusters[name].certificates.Generation)
			}
			f.do(func() { f.silence("north", true) })
			for _, rotation := range []planner.Rotation{planner.RotateAuthority, planner.RotateFinish} {
				if planner.RefuseRotation(f.rotation(w, "more", rotation), rotation) == nil {
					t.Errorf("after write %d: %s may begin while a region is unreachable", dies, rotation)
				}
			}
			_ = f.apply(w, "beside") // only the certificate generation matters here
			for _, name := range f.names() {
				if now := f.clusters[name].certificates.Generation; now > highest {
					t.Errorf("after write %d: %s has generation %d while a region is unreachable; the previous maximum was %d", dies,
						name, now, highest)
				}
			}
		})
	}
}
