package simulator

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// withCertManager makes cert-manager issue the replicas' certificates, and quorate distribute them.
func withCertManager(w testTopology) testTopology {
	w.edit = func(t *regions.Topology) {
		t.Spec.TLS = regions.TLS{
			Mode: regions.TLSCertManager, HandOn: regions.CertDistributionEnabled,
			Issuer: &regions.Issuer{Name: "ours"},
		}
	}
	return w
}

// prepareCertManagerApply prepares an apply that may change the replicas' trust bundle.
func (f *testSimulator) prepareCertManagerApply(w testTopology, id string) *preparedRun {
	f.t.Helper()
	in := f.observeInput(w, id)
	if planner.SetTrustAnnotation(in) {
		in = f.Observe(in)
	}
	return f.preparePlan(in, planner.Build(in), id)
}

// renewIssuerCAs gives each cluster's issuer a CA with a new key, and reissues all its certificates.
func (f *testSimulator) renewIssuerCAs(clusters ...string) {
	f.t.Helper()
	f.mutateLocked(func() {
		for _, cluster := range clusters {
			ca, err := certificates.NewCA(cluster, f.now(), rand.Reader)
			if err == nil {
				err = f.reissueCertificates(cluster, ca)
			}
			if err != nil {
				f.t.Error(err)
			}
		}
	})
}

// cert-manager gives the CA a new key, in one cluster or in all. Wherever the run crashes, no replica rejects another, and a re-run
// distributes the new certificates to all clusters.
func TestCertManagerRenewsCA(t *testing.T) {
	t.Parallel()
	crashPoints := []int{0, 3, 8, 21}
	if isExhaustiveMode() {
		crashPoints = []int{0, 1, 2, 3, 5, 8, 13, 21, 34}
	}
	renewals := newRotation(t, []string{"west"}, []string{"east", "west", "north"})
	for name, w := range sortedEntries(map[string]testTopology{
		"cockroachdb": withCertManager(cockroachTopology(imageV1)),
		"etcd":        withCertManager(etcdTopology(etcdImageV1)),
	}) {
		for _, renewed := range renewals() {
			for _, crashAt := range sampling.Subset(t, 1, crashPoints) {
				t.Run(fmt.Sprint(name, " ", len(renewed), " ", crashAt), func(t *testing.T) {
					t.Parallel()
					runSimulation(t, defaultOptions(), func(f *testSimulator) { f.distributeCertificatesWithCrash(w, renewed, crashAt) })
				})
			}
		}
	}
}

// The CA is renewed again after the run that distributed the first renewal's certificates has crashed.
func TestCertManagerRenewsCATwice(t *testing.T) {
	t.Parallel()
	for _, crashAt := range sampling.Subset(t, 1, []int{14, 27, 31, 34}) {
		t.Run(fmt.Sprint(crashAt), func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.distributeCertificatesWithCrash(withCertManager(cockroachTopology(imageV1)), []string{"east", "west", "north"},
					crashAt, "west")
			})
		})
	}
}

func (f *testSimulator) distributeCertificatesWithCrash(w testTopology, renewed []string, crashAt int, renewedAgain ...string) {
	f.t.Helper()
	f.mutateLocked(func() { f.setTopology(w.buildTopology(f.t)) })
	f.renewIssuerCAs("east", "west", "north")
	if err := f.prepareCertManagerApply(w, "install").executePlan(); err != nil {
		f.t.Fatalf("%s\n%s", describeRunError(err), f.logTail())
	}
	f.renewIssuerCAs(renewed...)
	f.advanceTime(f.t.(*testing.T), 10*time.Minute) // the mounted certificates do not change
	killed := f.prepareCertManagerApply(w, "killed")
	killed.fault = func(_ string, number int) writeFault {
		if number == crashAt {
			return faultCrashAfterWrite
		}
		return noFault
	}
	if err := killed.executePlan(); err != nil && !killed.crashed {
		f.t.Fatalf("%s\n%s", describeRunError(err), f.logTail())
	}
	f.renewIssuerCAs(renewedAgain...)
	f.advanceTime(f.t.(*testing.T), 10*time.Minute)
	if err := f.prepareCertManagerApply(w, "again").executePlan(); err != nil {
		f.t.Fatalf("again: %s\n%s", describeRunError(err), f.logTail())
	}
	if remaining := f.prepareCertManagerApply(w, "last").plan; !remaining.Empty() {
		f.t.Errorf("steps remain: %+v\n%s", remaining.Steps, f.logTail())
	}
	f.mutateLocked(func() {
		for _, name := range f.clusterNames() {
			c := f.clusters[name]
			if got, want := c.certificates.Chains["node"]+c.certificates.Chains["member"],
				c.issued.Chains["node"]+c.issued.Chains["member"]; got != want {
				f.t.Errorf("%s did not receive the new certificates", name)
			}
		}
	})
}

// The CA is renewed just before a run distributes certificates. The run may fail, but no replica rejects another.
func TestCertManagerRenewsCADuringRun(t *testing.T) {
	t.Parallel()
	var usual time.Duration // until the first certificates are distributed
	runSimulation(t, defaultOptions(), func(f *testSimulator) { usual = f.renewCAsDuringRun(0) })
	for _, i := range sampling.Subset(t, 1, upTo(12)) {
		runSimulation(t, defaultOptions(), func(f *testSimulator) { f.renewCAsDuringRun(usual - time.Duration(i)*8*time.Millisecond) })
	}
}

// renewCAsDuringRun renews the CAs that long after a run starts, and returns how long the run took to start distributing certificates.
func (f *testSimulator) renewCAsDuringRun(delay time.Duration) (distributedAfter time.Duration) {
	f.t.Helper()
	w := withCertManager(cockroachTopology(imageV1))
	f.mutateLocked(func() { f.setTopology(w.buildTopology(f.t)) })
	f.renewIssuerCAs("east", "west", "north")
	if err := f.prepareCertManagerApply(w, "install").executePlan(); err != nil {
		f.t.Fatalf("%s\n%s", describeRunError(err), f.logTail())
	}
	f.renewIssuerCAs("east", "west", "north")
	run := f.prepareCertManagerApply(w, "meanwhile")
	began := f.now()
	run.fault = func(op string, _ int) writeFault {
		if distributedAfter == 0 && strings.Contains(op, "certificates") {
			distributedAfter = f.now().Sub(began)
		}
		return noFault
	}
	if delay > 0 {
		f.clock.Go(func() {
			f.advanceTime(f.t.(*testing.T), delay)
			f.renewIssuerCAs("east", "west", "north")
		})
	}
	_ = run.executePlan() // it may time out waiting for replicas to trust the newest CA
	return distributedAfter
}
