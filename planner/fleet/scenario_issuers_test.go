package fleet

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

// managed makes cert-manager issue the replicas' certificates, and quorate distribute them.
func managed(w wanted) wanted {
	w.edit = func(t *regions.Topology) {
		t.Spec.TLS = regions.TLS{Mode: regions.TLSCertManager, HandOn: regions.HandOnEnabled, Issuer: &regions.Issuer{Name: "ours"}}
	}
	return w
}

// manages prepares an apply that may change the replicas' trust bundle.
func (f *fleet) manages(w wanted, id string) *command {
	f.t.Helper()
	in := f.input(w, id)
	if planner.MarkTrust(in) {
		in = f.Observe(in)
	}
	return f.command(in, planner.Build(in), id)
}

// renews gives each cluster's issuer a CA with a new key, and reissues all its certificates.
func (f *fleet) renews(clusters ...string) {
	f.t.Helper()
	f.do(func() {
		for _, cluster := range clusters {
			ca, err := certificates.NewCA(cluster, f.now(), rand.Reader)
			if err == nil {
				err = f.reissue(cluster, ca)
			}
			if err != nil {
				f.t.Error(err)
			}
		}
	})
}

// cert-manager gives the CA a new key, in one cluster or in all. Wherever the run crashes, no replica rejects another, and a re-run
// distributes the new certificates to all clusters.
func TestAuthorityRenewsItself(t *testing.T) {
	t.Parallel()
	dying := []int{0, 3, 8, 21}
	if thorough() {
		dying = []int{0, 1, 2, 3, 5, 8, 13, 21, 34}
	}
	for name, w := range map[string]wanted{"cockroachdb": managed(want(imageOne)), "etcd": managed(wantEtcd(etcdOne))} {
		for _, renewed := range [][]string{{"west"}, {"east", "west", "north"}} {
			for _, dies := range sampling.Subset(t, 1, dying) {
				t.Run(fmt.Sprint(name, " ", len(renewed), " ", dies), func(t *testing.T) {
					t.Parallel()
					simulate(t, defaults(), func(f *fleet) { f.handsOn(w, renewed, dies) })
				})
			}
		}
	}
}

// The CA is renewed again after the run that distributed the first renewal's certificates has crashed.
func TestAuthorityRenewsItselfTwice(t *testing.T) {
	t.Parallel()
	for _, dies := range sampling.Subset(t, 1, []int{14, 27, 31, 34}) {
		t.Run(fmt.Sprint(dies), func(t *testing.T) {
			t.Parallel()
			simulate(t, defaults(), func(f *fleet) { f.handsOn(managed(want(imageOne)), []string{"east", "west", "north"}, dies, "west") })
		})
	}
}

func (f *fleet) handsOn(w wanted, renewed []string, dies int, meanwhile ...string) {
	f.t.Helper()
	f.do(func() { f.want(w.topology(f.t)) })
	f.renews("east", "west", "north")
	if err := f.manages(w, "install").execute(); err != nil {
		f.t.Fatalf("%s\n%s", account(err), f.tail())
	}
	f.renews(renewed...)
	f.passes(f.t.(*testing.T), 10*time.Minute) // the mounted certificates do not change
	killed := f.manages(w, "killed")
	killed.fault = func(_ string, number int) fault {
		if number == dies {
			return crashAfter
		}
		return fine
	}
	if err := killed.execute(); err != nil && !killed.dead {
		f.t.Fatalf("%s\n%s", account(err), f.tail())
	}
	f.renews(meanwhile...)
	f.passes(f.t.(*testing.T), 10*time.Minute)
	if err := f.manages(w, "again").execute(); err != nil {
		f.t.Fatalf("again: %s\n%s", account(err), f.tail())
	}
	if left := f.manages(w, "last").plan; !left.Empty() {
		f.t.Errorf("steps remain: %+v\n%s", left.Steps, f.tail())
	}
	f.do(func() {
		for _, name := range f.names() {
			c := f.clusters[name]
			if got, want := c.certificates.Chains["node"]+c.certificates.Chains["member"],
				c.issued.Chains["node"]+c.issued.Chains["member"]; got != want {
				f.t.Errorf("%s did not receive the new certificates", name)
			}
		}
	})
}

// The CA is renewed just before a run distributes certificates. The run may fail, but no replica rejects another.
func TestAuthorityRenewsItselfMeanwhile(t *testing.T) {
	t.Parallel()
	var usual time.Duration // until the first certificates are distributed
	simulate(t, defaults(), func(f *fleet) { usual = f.renewsBefore(0) })
	for _, i := range sampling.Subset(t, 1, upTo(12)) {
		simulate(t, defaults(), func(f *fleet) { f.renewsBefore(usual - time.Duration(i)*8*time.Millisecond) })
	}
}

// renewsBefore renews the CAs that long after a run starts, and returns how long the run took to start distributing certificates.
func (f *fleet) renewsBefore(moment time.Duration) (handed time.Duration) {
	f.t.Helper()
	w := managed(want(imageOne))
	f.do(func() { f.want(w.topology(f.t)) })
	f.renews("east", "west", "north")
	if err := f.manages(w, "install").execute(); err != nil {
		f.t.Fatalf("%s\n%s", account(err), f.tail())
	}
	f.renews("east", "west", "north")
	run := f.manages(w, "meanwhile")
	began := f.now()
	run.fault = func(what string, _ int) fault {
		if handed == 0 && strings.Contains(what, "certificates") {
			handed = f.now().Sub(began)
		}
		return fine
	}
	if moment > 0 {
		f.clock.Go(func() {
			f.passes(f.t.(*testing.T), moment)
			f.renews("east", "west", "north")
		})
	}
	_ = run.execute() // it may time out waiting for replicas to trust the newest CA
	return handed
}
