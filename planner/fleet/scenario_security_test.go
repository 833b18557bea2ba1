package fleet

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/regions"
)

// withCertificates says how the members of a wanted etcd know one another.
func withCertificates(mode, needed string) wanted {
	w := wantEtcd(etcdOne)
	w.edit = func(t *regions.Topology) { t.Spec.TLS = regions.TLS{Mode: mode, Certificates: needed} }
	return w
}

// moveWrites is the most writes that a move to certificates or back needs, of those that change what the clusters run.
const moveWrites = 15

// TestToCertificatesAndBack: a running database gets certificates, requires them, and goes back, one member at a time,
// whichever write the run dies after. Going there in one step is refused. The model checks at every start that all
// members find one another.
func TestToCertificatesAndBack(t *testing.T) {
	t.Parallel()
	without, either, required := securities()
	for _, dies := range sampling.Subset(t, 2, upTo(moveWrites)) {
		t.Run(fmt.Sprint(dies), func(t *testing.T) {
			t.Parallel()
			simulate(t, defaults(), func(f *fleet) {
				f.mustApply(without, "install")
				for i, w := range []wanted{either, required, either, without} {
					if i%2 == 0 { // the one beyond it
						beyond := []wanted{required, without}[i/2]
						if refused := f.prepare(beyond, "beyond").plan.Refusals; len(refused) == 0 ||
							refused[0].Code != "security-changed" {
							t.Errorf("%d: refusals %+v", i, refused)
						}
					}
					if f.dies(w, fmt.Sprint("move ", i), dies) {
						f.mustApply(w, fmt.Sprint("again ", i))
					}
					f.findEachOther([]string{"http", "https"}[i%2*(1-i/2)])
				}
			})
		})
	}
}

// TestTurnsRoundWhileMoving: after a run that died on the way to certificates or back, one with the former file can
// follow. So can one with the file after the next, unless that is refused because a member would be cut off.
func TestTurnsRoundWhileMoving(t *testing.T) {
	t.Parallel()
	without, either, required := securities()
	for name, way := range map[string]struct {
		before, next, beyond wanted
		back, ahead          string // the schemes at which members answer then
	}{
		"to optional certificates":      {without, either, required, "http", "https"},
		"to required certificates":      {either, required, without, "http", "http"},
		"back to optional certificates": {required, either, without, "https", "http"},
		"to no certificates":            {either, without, required, "http", "https"},
	} {
		for _, dies := range sampling.Subset(t, 2, upTo(moveWrites)) {
			t.Run(fmt.Sprint(name, "/", dies), func(t *testing.T) {
				t.Parallel()
				simulate(t, defaults(), func(f *fleet) {
					f.mustApply(way.before, "install")
					f.dies(way.next, "move", dies)
					if c := f.prepare(way.beyond, "beyond"); len(c.plan.Refusals) == 0 {
						f.mustApply(way.beyond, "beyond")
						f.findEachOther(way.ahead)
						return
					}
					f.mustApply(way.before, "back")
					f.findEachOther(way.back)
				})
			})
		}
	}
}

// securities are the ways in which the members of an etcd know one another, from none to certificates.
func securities() (without, either, required wanted) {
	return withCertificates("disabled", ""), withCertificates(regions.TLSBuiltin, regions.CertificatesOptional),
		withCertificates(regions.TLSBuiltin, "")
}

// dies applies what is wanted by a run that dies after that many writes that change what the clusters run, and waits
// until its locks have expired. It returns whether there were as many.
func (f *fleet) dies(w wanted, id string, after int) bool {
	f.t.Helper()
	c, writes := f.prepare(w, id), 0
	c.fault = func(op string, _ int) fault {
		if op == "exec" || op == "set-rollout" || op == "certificates" || strings.HasPrefix(op, "apply ") {
			writes++
			if writes > after {
				return crashAfter
			}
		}
		return fine
	}
	if err := c.execute(); err != nil && !c.dead {
		f.t.Fatalf("%s: %s\n%s", id, account(err), f.tail())
	}
	time.Sleep(2 * leaseTTL)
	return c.dead
}

// findEachOther checks that every member answers the others by this scheme, and that they look for it there.
func (f *fleet) findEachOther(scheme string) {
	f.t.Helper()
	for _, id := range f.database.upIDs() {
		if sought, at := f.etcd().sought[id], f.etcd().peerScheme(id); sought != scheme || at != scheme {
			f.t.Errorf("%s listens at %s and is advertised at %s, want %s", id, at, sought, scheme)
		}
	}
}
