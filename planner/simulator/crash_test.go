package simulator

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/sampling"
)

// withoutHealthChecks removes the database health check and the soak, so that a run can check only pod readiness.
func withoutHealthChecks(w testTopology) testTopology {
	w.soak = "0s"
	w.editProfile = func(p *profiles.Profile) { p.Hooks.HealthCheck = nil }
	return w
}

// isExhaustiveMode reports whether to test every crash point and many random histories, as `make soak` does.
func isExhaustiveMode() bool { return os.Getenv("QUORATE_SEEDS") != "" }

// logCoverageStat logs how much a test covered, and appends it to the file named by QUORATE_FIGURES for `make soak`.
func logCoverageStat(t *testing.T, format string, args ...any) {
	t.Helper()
	t.Logf(format, args...)
	name := os.Getenv("QUORATE_FIGURES")
	if name == "" {
		return
	}
	file, err := os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Error(err)
		return
	}
	if _, err := fmt.Fprintf(file, format+"\n", args...); err != nil {
		t.Error(err)
	}
	if err := file.Close(); err != nil {
		t.Error(err)
	}
}

// samplingStride returns the distance between tested crash points: 1 in exhaustive mode, otherwise sampled.
func samplingStride(sampled int) int {
	if isExhaustiveMode() {
		return 1
	}
	return sampled
}

// upTo returns 0, 1, …, n-1.
func upTo(n int) []int {
	numbers := make([]int, n)
	for i := range numbers {
		numbers[i] = i
	}
	return numbers
}

// crashPoint is the nth write of kind op, counting from 1. An empty op matches every write.
type crashPoint struct {
	op  string
	nth int
}

// injectFault returns a fault hook that injects f at this point.
func (p crashPoint) injectFault(f writeFault) func(string, int) writeFault {
	seen := 0
	return func(op string, _ int) writeFault {
		if p.op != "" && op != p.op {
			return noFault
		}
		if seen++; seen == p.nth {
			return f
		}
		return noFault
	}
}

// writeRecorder records the kinds of a run's writes, in order.
type writeRecorder []string

func (r *writeRecorder) recordWrite(op string, _ int) writeFault {
	*r = append(*r, op)
	return noFault
}

// sampleCrashPoints returns every write in exhaustive mode. Otherwise it returns one write per stride, plus the first of each kind (the
// last, for a crash after the write). Lease renewals depend only on time, so one is enough.
func (r writeRecorder) sampleCrashPoints(f writeFault, stride int) []crashPoint {
	var out []crashPoint
	count, total := map[string]int{}, map[string]int{}
	for _, op := range r {
		total[op]++
	}
	for i, op := range r {
		count[op]++
		isBoundary := count[op] == 1
		if f == faultCrashAfterWrite && op != "renew" {
			isBoundary = count[op] == total[op]
		}
		if isExhaustiveMode() || isBoundary || op != "renew" && i%stride == stride/2 {
			out = append(out, crashPoint{op, count[op]})
		}
	}
	return out
}

// After a crash before or after any write, re-running the command leads to the same state.
func TestCrashAtEveryWrite(t *testing.T) {
	runCrashTests(t, slices.Concat(applyCases(), rollbackAndOutageCases(), maintenanceCases(), batchCases()), 23, []writeFault{
		faultCrashBeforeWrite,
		faultCrashAfterWrite,
	}, func(f *testSimulator, k commandCase) *preparedRun {
		return k.prepareRun(f, "killed")
	},
		func(f *testSimulator, k commandCase) {
			if err := k.prepareRun(f, "again").executePlan(); err != nil {
				f.t.Fatalf("after a crash, the run ended with %v\n%s", describeRunError(err), f.logTail())
			}
		})
}

// runCrashTests crashes each case at its crash points, resumes it and checks the final state.
func runCrashTests(t *testing.T, cases []commandCase, stride int, faults []writeFault, begin func(*testSimulator,
	commandCase) *preparedRun, resume func(*testSimulator, commandCase),
) {
	wide := sampling.Wide(t)
	for n, k := range sampling.Subset(t, (len(cases)+5)/6, cases) {
		for _, f := range faults {
			if !wide && f != faults[n%len(faults)] {
				continue
			}
			name := k.name + "/before"
			if f == faultCrashAfterWrite {
				name = k.name + "/after"
			}
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				var writes writeRecorder
				c := crashTest{commandCase: k, prepareFirstRun: begin, resume: resume}
				c.runWithFault(t, 1, writes.recordWrite)
				points := writes.sampleCrashPoints(f, stride)
				if len(writes) < 20 || len(points) < 5 {
					t.Errorf("only %d writes and %d crash points", len(writes), len(points))
				}
				points = sampling.Subset(t, 1, points)
				reached := map[string]bool{}
				for i, point := range points {
					if c.runWithFault(t, uint64(i+1), point.injectFault(f)) {
						reached[point.op] = true
					}
				}
				for _, op := range writes {
					if !wide && len(reached) > 0 {
						break
					}
					if !reached[op] && !c.runWithFault(t, 1, crashPoint{op, 1}.injectFault(f)) {
						t.Errorf("no run was killed at a write of kind %s", op)
					}
				}
				logCoverageStat(t, "%s: killed at %d of %d writes", t.Name(), len(points), len(writes))
			})
		}
	}
}

// crashTest is a command that crashes, and the way to resume it.
type crashTest struct {
	commandCase
	prepareFirstRun func(*testSimulator, commandCase) *preparedRun
	resume          func(*testSimulator, commandCase)
	// baseline holds the conditions that an uninterrupted run verifies, and for how long. The crashed run and the re-run together must
	// verify the same.
	baseline map[string]time.Duration
}

// runWithFault runs the command with a fault hook. If the run crashes, it resumes it and checks the final state. It returns false if the
// run finished before the fault.
func (c *crashTest) runWithFault(t *testing.T, seed uint64, f func(string, int) writeFault) (reached bool) {
	t.Helper()
	opts := defaultOptions()
	opts.seed = seed
	opts.maxUnavailableGateOff = seed%2 == 0
	opts.dnsLag = 2 * opts.dnsLag
	runSimulation(t, opts, func(sim *testSimulator) {
		c.setup(sim)
		seen := sim.recordConditions()
		killed := c.prepareFirstRun(sim, c.commandCase)
		killed.fault = f
		err := killed.executePlan()
		if reached = killed.crashed; !reached {
			if err != nil {
				t.Errorf("without a crash, the run ended with %v", describeRunError(err))
			}
			if c.baseline == nil {
				c.baseline = seen.durations
			}
			return
		}
		sim.takeOverLeases = seed%3 != 0
		c.resume(sim, c.commandCase)
		required := c.baseline
		if c.regroupsFrom != "" {
			required = seen.withActualBatches(c.baseline, c.regroupsFrom)
		}
		if missing := seen.missingConditions(required); len(missing) > 0 {
			t.Errorf("killed after %d writes, never verified that %s\n%s", killed.writes, strings.Join(missing, ";\n"+
				"  or that "), sim.logTail())
		}
		sim.mutateLocked(func() { sim.conditions = nil; sim.assertNoPendingHealthCheck() })
		if c.afterRun != nil {
			c.afterRun(sim)
		}
		c.assertFinalState(sim)
	})
	return reached
}

// assertNoPendingHealthCheck checks that no reachable cluster with replicas still records them as unverified, if the profile has a health
// check. The caller must hold the mutex.
func (f *testSimulator) assertNoPendingHealthCheck() {
	f.t.Helper()
	if !f.hasHealthCheck {
		return
	}
	for _, name := range f.clusterNames() {
		if c := f.clusters[name]; !c.apiUnreachable && len(c.pods) > 0 && c.stateConfigMap.Database.Unverified+
			c.stateConfigMap.Trust.Unproven != "" {
			f.t.Errorf("%s still records its replicas as unverified since run %s%s\n%s", name, c.stateConfigMap.Database.Unverified,
				c.stateConfigMap.Trust.Unproven, f.logTail())
		}
	}
}
