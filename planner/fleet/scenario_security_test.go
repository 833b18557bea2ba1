package fleet

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/regions"
)

func withCertificates(mode, needed string) wanted {
	w := wantEtcd(etcdOne)
	w.edit = func(t *regions.Topology) { t.Spec.TLS = regions.TLS{Mode: mode, Certificates: needed} }
	return w
}

// moveWrites is the maximum number of workload-changing writes in one stage of a TLS migration.
const moveWrites = 15

// A running database goes from no TLS to optional to required and back, one member at a time, wherever the runs crash. Skipping a stage
// is refused. At every pod start, the simulator checks that all members can reach each other.
func TestToCertificatesAndBack(t *testing.T) {
	t.Parallel()
	without, either, required := securities()
	for _, dies := range sampling.Subset(t, 2, upTo(moveWrites)) {
		t.Run(fmt.Sprint(dies), func(t *testing.T) {
			t.Parallel()
			simulate(t, defaults(), func(f *fleet) {
				f.mustApply(without, "install")
				for i, w := range []wanted{either, required, either, without} {
					if i%2 == 0 { // skipping the optional stage is refused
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

// After a crash during a TLS migration, the previous topology can be applied. So can the stage after the next, unless it is refused
// because it would disconnect a member.
func TestTurnsRoundWhileMoving(t *testing.T) {
	t.Parallel()
	without, either, required := securities()
	for name, way := range map[string]struct {
		before, next, beyond wanted
		back, ahead          string // the peer URL schemes after applying before and beyond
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

// securities returns etcd topologies with TLS disabled, optional and required.
func securities() (without, either, required wanted) {
	return withCertificates("disabled", ""), withCertificates(regions.TLSBuiltin, regions.CertificatesOptional),
		withCertificates(regions.TLSBuiltin, "")
}

// dies crashes an apply once it exceeds the given number of workload-changing writes, and waits for its Leases to expire. It reports
// whether the run crashed.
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

// findEachOther checks that every member both listens and is registered with this scheme.
func (f *fleet) findEachOther(scheme string) {
	f.t.Helper()
	for _, id := range f.database.upIDs() {
		if sought, at := f.etcd().sought[id], f.etcd().peerScheme(id); sought != scheme || at != scheme {
			f.t.Errorf("%s listens at %s and is advertised at %s, want %s", id, at, sought, scheme)
		}
	}
}
