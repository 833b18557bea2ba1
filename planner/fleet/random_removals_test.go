package fleet

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// The test scales and replaces under scale-in protection, with stale topology files, forged state in one cluster, quotas, denied writes,
// pauses and crashes. No member is removed without approval, no intact volume is discarded without quorum, and following the printed
// hints always leads to a healthy deployment.
func TestRandomRemovals(t *testing.T) {
	t.Parallel()
	histories := max(2, (seeds(t)+9)/10)
	t.Cleanup(func() { figure(t, "%s: %d histories", t.Name(), histories) })
	for seed := range uint64(histories) {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			opts := defaults()
			opts.seed, opts.sized = seed, true
			sizes := []wanted{threeMembers(), fiveMembers(), fiveMembers().with(1, 2, 2)}
			if seed%2 == 1 {
				sizes = []wanted{fiveNodes(), sevenNodes(), fiveNodes().with(1, 2, 2)}
			}
			simulate(t, opts, func(f *fleet) {
				o := &operator{fleet: f, rng: rand.New(rand.NewPCG(seed, 17)), file: sizes[1].protected()}
				f.mustApply(o.file, "install")
				for range 4 {
					o.nextEvent(sizes)
				}
			})
		})
	}
}

// operator runs commands, and after a failure does only what the printed hint says.
type operator struct {
	*fleet
	rng  *rand.Rand
	file wanted // the current topology
	runs int
}

// invocation is an apply, or a replace if it names a replica.
type invocation struct {
	replace      regions.ReplicaID
	allowRemoval []string
	leaveClaims  bool
}

func pick[T any](rng *rand.Rand, options []T) T { return options[rng.IntN(len(options))] }

func (o *operator) nextEvent(sizes []wanted) {
	switch o.rng.IntN(5) {
	case 0:
		o.runUnapproved(pick(o.rng, sizes))
	case 1:
		o.forgeState()
		o.runUnapproved(pick(o.rng, []wanted{o.file, pick(o.rng, sizes)}))
	case 2:
		id := o.anyReplica()
		o.tryWithoutQuorum(id)
		o.followAdvice(invocation{replace: id})
	default:
		o.file = pick(o.rng, sizes).protected()
		o.followAdvice(invocation{})
	}
	o.followAdvice(invocation{})
	o.removeObstacles()
	o.regrouped(o.file, -1)
}

func (o *operator) anyReplica() regions.ReplicaID {
	return pick(o.rng, o.file.topology(o.t).Replicas()).ID
}

// runUnapproved applies a file as a pipeline would: it may be stale, and it lacks spec.scaleInProtection.
func (o *operator) runUnapproved(file wanted) {
	o.runs++
	if c := o.prepare(file, fmt.Sprint("pipeline-", o.runs)); len(c.plan.Refusals) == 0 {
		_ = o.executeChecked(c, nil)
	}
}

// executeChecked runs a command, and fails the test if it starts to remove a member of an unapproved cluster.
func (o *operator) executeChecked(c *command, approved []string) error {
	var before roll
	o.look(func() { before = slices.DeleteFunc(o.database.roll.present(), isLeaving) })
	err := c.execute()
	o.look(func() {
		for _, e := range before {
			if (e.gone || e.leaving) && !slices.Contains(approved, e.replica.Cluster) {
				o.t.Fatalf("%s removed %s without approval\n%s", c.id, e.replica, o.tail())
			}
		}
	})
	return err
}

func (o *operator) forgeState() {
	id := o.anyReplica()
	o.editRecord(id.Cluster, func(r *regions.Record) {
		kinds := []regions.MoveKind{regions.MoveLeaves, regions.MoveReplaced, regions.MoveJoins}
		move := regions.Move{Replica: id, Kind: pick(o.rng, kinds)}
		if o.rng.IntN(2) == 0 {
			move.Members, move.Disks = []string{"99"}, regions.DisksOf(o.clusters[id.Cluster].state(), id, o.now())
		}
		r.SetMove(move)
		r.ScaleIn = regions.ScaleInRecord{ApprovedClusters: o.names()}
		for _, replica := range o.topology.Replicas() {
			r.ScaleIn.ApprovedReplicas = append(r.ScaleIn.ApprovedReplicas, replica.ID)
		}
	})
}

// tryWithoutQuorum runs a replace while the first replica of each cluster is also down.
func (o *operator) tryWithoutQuorum(id regions.ReplicaID) {
	if o.file.database != "" {
		return // etcd cannot list its members without quorum
	}
	down := []regions.ReplicaID{id, bankIn("east", 0), bankIn("west", 0), bankIn("north", 0)}
	o.setReady(false, down...)
	if c := o.replace(o.file, id, "no-quorum"); len(c.plan.Refusals) == 0 {
		_ = c.execute()
	}
	o.setReady(true, down...)
}

// addObstacle installs an exhausted ResourceQuota or an admission policy in one cluster.
func (o *operator) addObstacle() {
	name := pick(o.rng, o.names())
	c := o.clusters[name]
	switch o.rng.IntN(4) {
	case 0:
		o.do(func() { c.admission.quota = c.admission.used() })
	case 1:
		o.do(func() { o.claimLimits[name] = int64(len(c.claims) + len(c.keptClaims)) })
	default:
		o.denyRequests(name, pick(o.rng, []string{"delete persistentvolumeclaims", "patch persistentvolumes", "delete pods"}))
	}
}

func (o *operator) removeObstacles() {
	o.do(func() {
		clear(o.deniedRequests)
		clear(o.claimLimits)
		for _, c := range o.clusters {
			c.admission.quota = 0
		}
	})
}

// disturb may subject a planned run to an admission policy, a pause or a crash.
func (o *operator) disturb(c *command) {
	at := 1 + o.rng.IntN(60)
	switch o.rng.IntN(4) {
	case 0:
		o.denyRequests(pick(o.rng, o.names()), pick(o.rng, []string{"delete persistentvolumeclaims", "patch persistentvolumes"}))
	case 1:
		c.fault = func(_ string, write int) fault {
			if write == at {
				o.pauses()
			}
			return fine
		}
	case 2:
		c.fault = func(_ string, write int) fault {
			if write == at {
				return crashAfter
			}
			return fine
		}
	}
}

// followAdvice runs a command until it succeeds. The first attempts may be blocked or interrupted.
func (o *operator) followAdvice(call invocation) {
	if o.rng.IntN(2) == 0 {
		o.addObstacle()
	}
	approved := []string{call.replace.Cluster}
	for attempt, disturbed := 0, false; attempt < 10; attempt++ {
		c := o.prepareCall(call)
		if len(c.plan.Refusals) > 0 {
			call = o.takeAdvice(call, c.plan.Refusals[0].Code, c.plan.Refusals[0].Hint)
			approved = append(approved, call.allowRemoval...)
			continue
		}
		if !disturbed {
			o.disturb(c)
		}
		c.on = func(e rollout.Event) {
			if e.Awaits == rollout.AwaitsResume {
				o.clusters["north"].record.Control.Pause = nil // quorate resume
			}
		}
		err := o.executeChecked(c, approved)
		time.Sleep(2 * leaseTTL)
		if err == nil {
			o.clearPause()
			return
		}
		// An approved removal resumes without the flag.
		call.allowRemoval, disturbed = nil, true
		if stopped, ok := errors.AsType[*rollout.Stopped](err); ok && !c.dead {
			call = o.takeAdvice(call, failureCode(err), stopped.Next)
		}
	}
	o.t.Fatalf("following the advice did not lead to a healthy state\n%s", o.tail())
}

func failureCode(err error) string {
	if errors.Is(err, rollout.ErrDenied) {
		return writeDenied
	}
	return ""
}

func (o *operator) prepareCall(call invocation) *command {
	o.runs++
	id := fmt.Sprint("run-", o.runs)
	if call.replace != (regions.ReplicaID{}) {
		return o.replace(o.file, call.replace, id)
	}
	_, c := o.flagged(o.file, id, func(in *planner.Input) { in.AllowRemoval, in.LeaveClaims = call.allowRemoval, call.leaveClaims })
	return c
}

var allowRemovalFlag = regexp.MustCompile(`--allow-removal (\w+)`)

// takeAdvice uses the flags and commands that the hint names, and returns the next command line.
func (o *operator) takeAdvice(call invocation, code, advice string) invocation {
	o.do(func() { o.logf("advice (%s): %s", code, advice) })
	switch {
	case allowRemovalFlag.MatchString(advice):
		for _, match := range allowRemovalFlag.FindAllStringSubmatch(advice, -1) {
			call.allowRemoval = append(call.allowRemoval, match[1])
		}
	case strings.Contains(advice, "--keep-pvc-names") && !call.leaveClaims:
		call.leaveClaims = true
	case strings.Contains(advice, "quorate resume"):
		o.clearPause()
	case strings.Contains(advice, "quorate volumes delete"):
		o.deleteRetainedVolumes()
	case code == writeDenied, code == "no-room":
		o.removeObstacles()
	case code != "":
		o.t.Fatalf("the operator cannot act on refusal %s: %s\n%s", code, advice, o.tail())
	}
	return call
}

func (o *operator) deleteRetainedVolumes() {
	c := o.prechecked(o.file, "volumes-delete", func(in planner.Input) *planner.Plan {
		var names []string
		for _, state := range planner.States(in.Observed) {
			for _, disk := range state.Kept {
				names = append(names, disk.Name())
			}
		}
		return planner.BuildDiscard(in, names)
	})
	if refused(c.plan, writeDenied) || c.execute() != nil {
		o.removeObstacles()
	}
}
