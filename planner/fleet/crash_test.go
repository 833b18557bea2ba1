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

// withoutLooks is a database whose health nothing asks about, without a soak: whether its replicas are ready is all
// that can be checked.
func withoutLooks(w wanted) wanted {
	w.soak = "0s"
	w.profile = func(p *kustomize.Profile) { p.Hooks.Gate = nil }
	return w
}

// thorough tells whether to try every crash point and many histories, as `make soak` does.
func thorough() bool { return os.Getenv("QUORATE_SEEDS") != "" }

// figure tells what was tried, and writes it into the file that QUORATE_FIGURES names, for `make soak`.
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

// every is the distance between the crash points that are tried; sampled is that of a usual test.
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

// crashPoint is the n-th write of a kind, from 1; without a kind, of any.
type crashPoint struct {
	op  string
	nth int
}

// at returns the fault of a run that is killed at this point.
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

// recorder keeps the kinds of a run's writes, in order.
type recorder []string

func (r *recorder) fault(op string, _ int) fault {
	*r = append(*r, op)
	return fine
}

// points returns where runs with these writes are killed: at all of them if that is asked for. Otherwise it is one in
// so many, and the first of every kind, or the last for a crash after the write. Renewals depend on time and not on
// what is done, so one of them is enough.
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

// After a crash before or after any write, the same command leads to the same state.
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

// eachCrash kills a command of every kind at its crash points, goes on, and checks where that leads.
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

// crash is a command that is killed, and what follows it.
type crash struct {
	kind
	begin func(*fleet, kind) *command
	goOn  func(*fleet, kind)
	// usual is what an uninterrupted command waits for, and for how long it saw each. The run that goes on has to see
	// the rest of it.
	usual map[string]time.Duration
}

// run runs the command under a fault. If that killed it, what follows leads to the state in which the command would
// have ended. It returns false if the command ended before the fault.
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

// owesNothing checks that no cluster with replicas has on record that they still have to be checked, if there is a way
// to do so. It runs under the lock.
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
