package simulator

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/regions"
)

func etcdWithTLSMode(mode, certificates string) testTopology {
	w := etcdTopology(etcdImageV1)
	w.edit = func(t *regions.Topology) { t.Spec.TLS = regions.TLS{Mode: mode, Certificates: certificates} }
	return w
}

// maxTLSMigrationWrites is the maximum number of workload-changing writes in one stage of a TLS migration.
const maxTLSMigrationWrites = 15

// A running database goes from no TLS to optional to required and back, one member at a time, wherever the runs crash. Skipping a stage
// is refused. At every pod start, the simulator checks that all members can reach each other.
func TestEnableAndDisableTLS(t *testing.T) {
	t.Parallel()
	disabled, optional, required := tlsMigrationStages()
	for _, crashAt := range sampling.Subset(t, 2, upTo(maxTLSMigrationWrites)) {
		t.Run(fmt.Sprint(crashAt), func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.mustApply(disabled, "install")
				for i, w := range []testTopology{optional, required, optional, disabled} {
					if i%2 == 0 { // skipping the optional stage is refused
						beyond := []testTopology{required, disabled}[i/2]
						if refused := f.prepareApply(beyond, "beyond").plan.Refusals; len(refused) == 0 ||
							refused[0].Code != "security-changed" {
							t.Errorf("%d: refusals %+v", i, refused)
						}
					}
					if f.applyAndCrashAfterWrites(w, fmt.Sprint("move ", i), crashAt) {
						f.mustApply(w, fmt.Sprint("again ", i))
					}
					f.assertPeerURLScheme([]string{"http", "https"}[i%2*(1-i/2)])
				}
			})
		})
	}
}

// After a crash during a TLS migration, the previous topology can be applied. So can the stage after the next, unless it is refused
// because it would disconnect a member.
func TestChangeTargetDuringTLSMigration(t *testing.T) {
	t.Parallel()
	disabled, optional, required := tlsMigrationStages()
	for name, migration := range map[string]struct {
		before, next, beyond testTopology
		back, ahead          string // the peer URL schemes after applying before and beyond
	}{
		"to optional certificates":      {disabled, optional, required, "http", "https"},
		"to required certificates":      {optional, required, disabled, "http", "http"},
		"back to optional certificates": {required, optional, disabled, "https", "http"},
		"to no certificates":            {optional, disabled, required, "http", "https"},
	} {
		for _, crashAt := range sampling.Subset(t, 1, upTo(maxTLSMigrationWrites)) {
			t.Run(fmt.Sprint(name, "/", crashAt), func(t *testing.T) {
				t.Parallel()
				runSimulation(t, defaultOptions(), func(f *testSimulator) {
					f.mustApply(migration.before, "install")
					f.applyAndCrashAfterWrites(migration.next, "move", crashAt)
					if c := f.prepareApply(migration.beyond, "beyond"); len(c.plan.Refusals) == 0 {
						f.mustApply(migration.beyond, "beyond")
						f.assertPeerURLScheme(migration.ahead)
						return
					}
					f.mustApply(migration.before, "back")
					f.assertPeerURLScheme(migration.back)
				})
			})
		}
	}
}

// tlsMigrationStages returns etcd topologies with TLS disabled, optional and required.
func tlsMigrationStages() (disabled, optional, required testTopology) {
	return etcdWithTLSMode("disabled", ""), etcdWithTLSMode(regions.TLSBuiltin, regions.CertificatesOptional),
		etcdWithTLSMode(regions.TLSBuiltin, "")
}

// applyAndCrashAfterWrites crashes an apply once it exceeds the given number of workload-changing writes, and waits for its Leases to
// expire. It reports whether the run crashed.
func (f *testSimulator) applyAndCrashAfterWrites(w testTopology, id string, after int) bool {
	f.t.Helper()
	c, writes := f.prepareApply(w, id), 0
	c.fault = func(op string, _ int) writeFault {
		if op == "exec" || op == "set-rollout" || op == "certificates" || strings.HasPrefix(op, "apply ") {
			writes++
			if writes > after {
				return faultCrashAfterWrite
			}
		}
		return noFault
	}
	if err := c.executePlan(); err != nil && !c.crashed {
		f.t.Fatalf("%s: %s\n%s", id, describeRunError(err), f.logTail())
	}
	time.Sleep(2 * defaultLeaseTTL)
	return c.crashed
}

// assertPeerURLScheme checks that every member both listens and is registered with this scheme.
func (f *testSimulator) assertPeerURLScheme(scheme string) {
	f.t.Helper()
	for _, id := range f.database.upReplicas() {
		if registered, listening := f.asEtcd().peerSchemes[id], f.asEtcd().listenPeerScheme(id); registered != scheme ||
			listening != scheme {
			f.t.Errorf("%s listens at %s and is advertised at %s, want %s", id, listening, registered, scheme)
		}
	}
}
