package fleet

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/kustomize"
)

// withoutLooks removes the database health check and the soak, so that a run can check only pod readiness.
func withoutLooks(w wanted) wanted {
	w.soak = "0s"
	w.profile = func(p *kustomize.Profile) { p.Hooks.Gate = nil }
	return w
}

// thorough reports whether to test every crash point and many random histories, as `make soak` does.
func thorough() bool { return os.Getenv("QUORATE_SEEDS") != "" }

// figure logs how much a test covered, and appends it to the file named by QUORATE_FIGURES for `make soak`.
func figure(t *testing.T, format string, args ...any) {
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

// every returns the distance between tested crash points: 1 in exhaustive mode, otherwise sampled.
func every(sampled int) int {
	if thorough() {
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

// at returns a fault hook that injects f at this point.
func (p crashPoint) at(f fault) func(string, int) fault {
	seen := 0
	return func(op string, _ int) fault {
		if p.op != "" && op != p.op {
			return fine
		}
		if seen++; seen == p.nth {
			return f
		}
		return fine
	}
}

// recorder records the kinds of a run's writes, in order.
type recorder []string

func (r *recorder) fault(op string, _ int) fault {
	*r = append(*r, op)
	return fine
}

// points returns every write in exhaustive mode. Otherwise it returns one write per stride, plus the first of each kind (the last, for a
// crash after the write). Lease renewals depend only on time, so one is enough.
func (r recorder) points(f fault, distance int) []crashPoint {
	var out []crashPoint
	count, total := map[string]int{}, map[string]int{}
	for _, op := range r {
		total[op]++
	}
	for i, op := range r {
		count[op]++
		end := count[op] == 1
		if f == crashAfter && op != "renew" {
			end = count[op] == total[op]
		}
		if thorough() || end || op != "renew" && i%distance == distance/2 {
			out = append(out, crashPoint{op, count[op]})
		}
	}
	return out
}

// After a crash before or after any write, re-running the command leads to the same state.
func TestCrashAtEveryWrite(t *testing.T) {
	eachCrash(t, slices.Concat(kinds(), moreKinds(), otherKinds()), 23, []fault{crashBefore, crashAfter}, func(f *fleet, k kind) *command {
		return k.begins(f, "killed")
	},
		func(f *fleet, k kind) {
			if err := k.begins(f, "again").execute(); err != nil {
				f.t.Fatalf("after a crash, the run ended with %v\n%s", account(err), f.tail())
			}
		})
}

// eachCrash crashes each case at its crash points, resumes it and checks the final state.
func eachCrash(t *testing.T, kinds []kind, distance int, faults []fault, begin func(*fleet, kind) *command, goOn func(*fleet, kind)) {
	wide := sampling.Wide(t)
	for n, k := range kinds {
		for _, f := range faults {
			if !wide && f != faults[n%len(faults)] {
				continue
			}
			name := k.name + "/before"
			if f == crashAfter {
				name = k.name + "/after"
			}
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				var writes recorder
				c := crash{kind: k, begin: begin, goOn: goOn}
				c.run(t, 1, writes.fault)
				points := writes.points(f, distance)
				if len(writes) < 20 || len(points) < 5 {
					t.Errorf("only %d writes and %d crash points", len(writes), len(points))
				}
				points = sampling.Subset(t, 1, points)
				reached := map[string]bool{}
				for i, point := range points {
					if c.run(t, uint64(i+1), point.at(f)) {
						reached[point.op] = true
					}
				}
				for _, op := range writes {
					if !wide && len(reached) > 0 {
						break
					}
					if !reached[op] && !c.run(t, 1, crashPoint{op, 1}.at(f)) {
						t.Errorf("no run was killed at a write of kind %s", op)
					}
				}
				figure(t, "%s: killed at %d of %d writes", t.Name(), len(points), len(writes))
			})
		}
	}
}

// crash is a command that crashes, and the way to resume it.
type crash struct {
	kind
	begin func(*fleet, kind) *command
	goOn  func(*fleet, kind)
	// usual holds the conditions that an uninterrupted run verifies, and for how long. The crashed run and the re-run together must
	// verify the same.
	usual map[string]time.Duration
}

// run runs the command with a fault hook. If the run crashes, it resumes it and checks the final state. It returns false if the run
// finished before the fault.
func (c *crash) run(t *testing.T, seed uint64, f func(string, int) fault) (reached bool) {
	t.Helper()
	opts := defaults()
	opts.seed = seed
	opts.gateOff = seed%2 == 0
	opts.nameLag = 2 * opts.nameLag
	simulate(t, opts, func(world *fleet) {
		c.prepared(world)
		seen := world.looks()
		killed := c.begin(world, c.kind)
		killed.fault = f
		err := killed.execute()
		if reached = killed.dead; !reached {
			if err != nil {
				t.Errorf("without a crash, the run ended with %v", account(err))
			}
			if c.usual == nil {
				c.usual = seen.lasted
			}
			return
		}
		world.diedHere = seed%3 != 0
		c.goOn(world, c.kind)
		if unseen := seen.unseen(c.usual); len(unseen) > 0 {
			t.Errorf("killed after %d writes, never verified that %s\n%s", killed.writes, strings.Join(unseen, ";\n"+
				"  or that "), world.tail())
		}
		world.do(func() { world.seen = nil; world.owesNothing() })
		if c.after != nil {
			c.after(world)
		}
		c.ends(world)
	})
	return reached
}

// owesNothing checks that no reachable cluster with replicas still records them as unverified, if the profile has a health check. The
// caller must hold the mutex.
func (f *fleet) owesNothing() {
	f.t.Helper()
	if !f.hasGate {
		return
	}
	for _, name := range f.names() {
		if c := f.clusters[name]; !c.silent && len(c.pods) > 0 && c.record.Database.Unverified+c.record.Trust.Unproven != "" {
			f.t.Errorf("%s still records its replicas as unverified since run %s%s\n%s", name, c.record.Database.Unverified,
				c.record.Trust.Unproven, f.tail())
		}
	}
}
