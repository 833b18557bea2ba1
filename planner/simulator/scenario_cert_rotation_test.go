package simulator

import (
	"fmt"
	"testing"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

func withBuiltinTLS(w testTopology) testTopology {
	w.edit = func(t *regions.Topology) { t.Spec.TLS.Mode = regions.TLSBuiltin }
	return w
}

// rotationInput returns the planner's input for `quorate certs rotate`. An empty rotation stands for any other command.
func (f *testSimulator) rotationInput(w testTopology, id string, rotation planner.Rotation) planner.Input {
	f.t.Helper()
	in := f.observeInput(w, id)
	in.Rotation, in.CA = rotation, f.observeCA()
	if planner.SetTrustAnnotation(in) {
		in = f.Observe(in)
	}
	return in
}

func (f *testSimulator) prepareRotation(w testTopology, id string, rotation planner.Rotation) *preparedRun {
	f.t.Helper()
	in := f.rotationInput(w, id, rotation)
	return f.preparePlan(in, planner.Build(in), id)
}

// observeCA returns the state of the CA as `quorate certs rotate` reads it.
func (f *testSimulator) observeCA() planner.CA {
	out := planner.CA{WasRead: true}
	var reports []certificates.TrustReport
	f.mutateLocked(func() {
		for _, ca := range []*certificates.CA{f.ca.Present, f.ca.Next} {
			if ca != nil {
				out.Retained += string(ca.Certificate())
			}
		}
		if f.ca.Present.IsKeyLost() {
			out.Replaces = f.ca.IssuingGeneration(f.ca.Since)
		}
		for name, c := range f.clusters {
			if c.certificates != nil {
				reports = append(reports, certificates.TrustReport{Cluster: name, Replica: "bank-0", Trusted: c.certificates.Trusted})
			}
		}
	})
	out.Trust = certificates.ComputeMajorityTrust(reports)
	return out
}

// A CA whose key is lost from all clusters is rotated like any other. Running replicas always trust every cluster's certificates,
// wherever the run crashes and even if another rotation was in progress.
func TestRotateCAWithLostKey(t *testing.T) {
	t.Parallel()
	isRotating := newRotation(t, false, true)
	for name, w := range sortedEntries(map[string]testTopology{
		"cockroachdb": withBuiltinTLS(cockroachTopology(imageV1)),
		"etcd":        withBuiltinTLS(etcdTopology(etcdImageV1)),
	}) {
		for _, inProgress := range isRotating() {
			for _, crashAt := range sampling.Subset(t, 1, upTo(36)) {
				t.Run(fmt.Sprint(name, " ", inProgress, " ", crashAt), func(t *testing.T) {
					t.Parallel()
					runSimulation(t, defaultOptions(), func(f *testSimulator) { f.rotateLostCAWithCrash(w, inProgress, crashAt) })
				})
			}
		}
	}
}

func (f *testSimulator) rotateLostCAWithCrash(w testTopology, inProgress bool, crashAt int) {
	f.t.Helper()
	f.mustApply(w, "install")
	if inProgress {
		if err := f.prepareRotation(w, "begun", planner.RotateCA).executePlan(); err != nil {
			f.t.Fatal(describeRunError(err))
		}
	}
	f.mutateLocked(func() { f.ca, f.lostCA = certificates.CAs{}, f.clusters["west"].certificates.Trusted })
	if plan := planner.Build(f.rotationInput(w, "renew", planner.RotateCertificates)); len(plan.Refusals) == 0 {
		f.t.Errorf("certificates are renewed by a CA whose key is lost: %+v", plan.Steps)
	}
	for _, rotation := range []planner.Rotation{planner.RotateCA, planner.RotateFinish} {
		for _, crashAt := range []int{crashAt, 0} {
			refused := planner.CheckRotation(f.rotationInput(w, "asked", ""), rotation)
			again := crashAt == 0
			if refused != nil && !again {
				f.t.Fatalf("%s is refused: %+v\n%s", rotation, refused.Refusals, f.logTail())
			}
			if refused != nil {
				break // the first run finished
			}
			c := f.prepareRotation(w, string(rotation), rotation)
			c.fault = func(_ string, number int) writeFault {
				if number == crashAt {
					return faultCrashAfterWrite
				}
				return noFault
			}
			if err := c.executePlan(); err != nil && !c.crashed {
				f.t.Fatalf("%s: %s\n%s", rotation, describeRunError(err), f.logTail())
			}
		}
		between := rotation == planner.RotateCA
		if refused := planner.CheckRotation(f.rotationInput(w, "renew", ""), planner.RotateCertificates); (refused != nil) != between {
			f.t.Errorf("after %s, certificates that clients may not trust yet are issued: %t", rotation, refused == nil)
		}
	}
	f.checkClustersTrusted("the last one")
	f.assertTrustBundleRecorded()
	for _, name := range f.clusterNames() {
		state := f.clusters[name].certificates
		if trusted, err := regions.ParseCertificates([]byte(state.Trusted)); err != nil || len(trusted) != 1 ||
			(certificates.MajorityTrust{Trusted: state.Trusted}).IncludesAny(f.lostCA) {
			f.t.Errorf("%s trusts %d CAs at the end (%v)\n%s", name, len(trusted), err, f.logTail())
		}
	}
}

// The topology file may be stale, so rotating a lost CA must not remove replicas or clusters that the file lacks.
func TestLostCARotationRefusesRemovals(t *testing.T) {
	three := withDynamicMembership(withBuiltinTLS(etcdTopology(etcdImageV1)))
	refusesStaleTopology := func(installed testTopology, injectFailure func(*testSimulator)) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(installed, "install")
			injectFailure(f)
			f.mutateLocked(func() { f.ca, f.lostCA = certificates.CAs{}, f.clusters["west"].certificates.Trusted })
			refused := planner.CheckRotation(f.rotationInput(three, "asked", ""), planner.RotateCA)
			if refused == nil || len(refused.Steps) > 0 || len(refused.Refusals) != 1 || refused.Refusals[0].Code != "rotation-refused" {
				f.t.Errorf("the rotation returned %+v", refused)
			}
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"replicas":  refusesStaleTopology(three.withReplicas(2, 2, 1), func(*testSimulator) {}),
		"a cluster": refusesStaleTopology(withFourthRegion(three, 2), func(*testSimulator) {}),
		"an emptied cluster": refusesStaleTopology(withFourthRegion(three, 1), func(f *testSimulator) {
			f.rebuildCluster("south",
				"uid-south")
		}),
	})
}

// assertCARotated checks that the second CA issued every replica's certificates, and that no replica trusts another CA.
func (f *testSimulator) assertCARotated() {
	f.t.Helper()
	for _, name := range f.clusterNames() {
		state := f.clusters[name].certificates
		if trusted, err := regions.ParseCertificates([]byte(state.Trusted)); err != nil || len(trusted) != 1 || state.Generation != 3 {
			f.t.Errorf("%s trusts %d CAs in generation %d (%v)\n%s", name, len(trusted), state.Generation, err, f.logTail())
		}
	}
	f.checkClustersTrusted("the last one")
	f.assertTrustBundleRecorded()
}

// assertTrustBundleRecorded checks that each state ConfigMap records the CAs that the cluster's replicas trust.
func (f *testSimulator) assertTrustBundleRecorded() {
	f.t.Helper()
	for _, name := range f.clusterNames() {
		if got, want := f.clusters[name].stateConfigMap.Trust,
			(regions.TrustRecord{Trusted: f.clusters[name].certificates.Trusted}); got != want {
			f.t.Errorf("%s records %+v, but its replicas trust %s", name, got, want.Trusted)
		}
	}
}

// For each new certificate, the simulator checks that every running replica trusts the certificates of all clusters. After a crash at any
// point, a re-run resumes the rotation.
func TestRotateCAResumesAfterCrash(t *testing.T) {
	t.Parallel()
	for name, w := range map[string]testTopology{
		"cockroachdb": withBuiltinTLS(cockroachTopology(imageV1)),
		"etcd":        withBuiltinTLS(etcdTopology(etcdImageV1)),
	} {
		for _, crashAt := range sampling.Subset(t, 1, []int{0, 1, 2, 3, 4, 5, 6, 8, 10, 13, 17, 20, 24, 28, 32, 36, 40}) {
			t.Run(fmt.Sprint(name, " ", crashAt), func(t *testing.T) {
				t.Parallel()
				runSimulation(t, defaultOptions(), func(f *testSimulator) {
					f.mustApply(w, "install")
					for _, rotation := range []planner.Rotation{planner.RotateCA, planner.RotateFinish} {
						c := f.prepareRotation(w, string(rotation), rotation)
						c.fault = func(_ string, number int) writeFault {
							if number == crashAt {
								return faultCrashAfterWrite
							}
							return noFault
						}
						err := c.executePlan()
						if (err != nil) != (crashAt > 0 && c.crashed) {
							t.Fatalf("%s: %s\n%s", rotation, describeRunError(err), f.logTail())
						}
						if err == nil {
							continue
						}
						in := f.rotationInput(w, "again", "")
						ended := planner.Build(in).Empty() && f.clusters["west"].certificates.Generation > 0
						if refused := planner.CheckRotation(in, rotation); refused != nil && !ended {
							t.Errorf("%s cannot be repeated: %+v", rotation, refused.Refusals)
						}
						if err := f.prepareRotation(w, "again", rotation).executePlan(); err != nil {
							t.Fatalf("%s again: %s\n%s", rotation, describeRunError(err), f.logTail())
						}
					}
					f.assertCARotated()
				})
			})
		}
	}
}

// No stage of a CA rotation may roll out a pending upgrade.
func TestRotationRefusesPendingUpgrade(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		one, two := withBuiltinTLS(cockroachTopology(imageV1)), withBuiltinTLS(cockroachTopology(imageV2))
		f.mustApply(one, "install")
		for _, next := range []planner.Rotation{planner.RotateCA, planner.RotateFinish, ""} {
			for _, rotation := range []planner.Rotation{planner.RotateCertificates, planner.RotateCA, planner.RotateFinish} {
				if refused := planner.CheckRotation(f.rotationInput(two, "upgrade", ""), rotation); refused == nil {
					t.Errorf("before %q, %s would upgrade the database", next, rotation)
				}
			}
			if next == "" {
				break
			}
			if err := f.prepareRotation(one, string(next), next).executePlan(); err != nil {
				t.Fatal(describeRunError(err))
			}
		}
	})
}

func TestRotateCertificatesWithoutRestart(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := withBuiltinTLS(cockroachTopology(imageV1))
		f.mustApply(w, "install")
		before := map[string]string{}
		for _, name := range f.clusterNames() {
			before[name] = f.clusters[name].certificates.Chains["node"]
		}
		c := f.prepareRotation(w, "rotate", planner.RotateCertificates)
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		for _, s := range c.plan.Steps {
			if s.Disruptive() {
				t.Errorf("%s restarts %v", s.ID, s.Disrupts)
			}
		}
		for _, name := range f.clusterNames() {
			if f.clusters[name].certificates.Chains["node"] == before[name] {
				t.Errorf("%s still has its previous certificates", name)
			}
		}
		f.assertConverged(w)
	})
}

// Wherever a CA rotation was interrupted, its next stage starts only when every cluster is reachable.
func TestCARotationRequiresAllClustersReachable(t *testing.T) {
	t.Parallel()
	for _, crashAt := range sampling.Subset(t, 2, []int{0, 4, 8, 13, 20, 28}) {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w := withBuiltinTLS(cockroachTopology(imageV1))
			f.mustApply(w, "install")
			if err := f.prepareRotation(w, "begun", planner.RotateCA).executePlan(); err != nil {
				t.Fatal(describeRunError(err))
			}
			c := f.prepareRotation(w, "ends", planner.RotateFinish)
			c.fault = func(_ string, number int) writeFault {
				if number == crashAt {
					return faultCrashAfterWrite
				}
				return noFault
			}
			_ = c.executePlan()
			highest := 0
			for _, name := range f.clusterNames() {
				highest = max(highest, f.clusters[name].certificates.Generation)
			}
			f.mutateLocked(func() { f.setUnreachable("north", true) })
			for _, rotation := range []planner.Rotation{planner.RotateCA, planner.RotateFinish} {
				if planner.CheckRotation(f.rotationInput(w, "more", rotation), rotation) == nil {
					t.Errorf("after write %d: %s may begin while a region is unreachable", crashAt, rotation)
				}
			}
			_ = f.runApply(w, "beside") // only the certificate generation matters here
			for _, name := range f.clusterNames() {
				if now := f.clusters[name].certificates.Generation; now > highest {
					t.Errorf("after write %d: %s has generation %d while a region is unreachable; the previous maximum was %d", crashAt,
						name, now, highest)
				}
			}
		})
	}
}
