package simulator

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
func TestRandomRemovalsUnderScaleInProtection(t *testing.T) {
	t.Parallel()
	histories := max(2, (seedCount(t)+9)/10)
	t.Cleanup(func() { logCoverageStat(t, "%s: %d histories", t.Name(), histories) })
	for seed := range uint64(histories) {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			opts := defaultOptions()
			opts.seed, opts.withPVCTemplates = seed, true
			sizes := []testTopology{threeMemberEtcd(), fiveMemberEtcd(), fiveMemberEtcd().withReplicas(1, 2, 2)}
			if seed%2 == 1 {
				sizes = []testTopology{fiveNodeCockroach(), sevenNodeCockroach(), fiveNodeCockroach().withReplicas(1, 2, 2)}
			}
			runSimulation(t, opts, func(f *testSimulator) {
				f.omitsAllowRemoval = true
				o := &simulatedUser{testSimulator: f, rng: rand.New(rand.NewPCG(seed, 17)), file: sizes[1].withScaleInProtection()}
				f.mustApply(o.file, "install")
				for range 4 {
					o.runRandomOperation(sizes)
				}
			})
		})
	}
}

// simulatedUser runs commands, and after a failure does only what the printed hint says.
type simulatedUser struct {
	*testSimulator
	rng  *rand.Rand
	file testTopology // the current topology
	runs int
}

// commandLine is an apply, or a replace if it names a replica.
type commandLine struct {
	replace      regions.ReplicaID
	allowRemoval []string
	keepPVCNames bool
}

func pickRandom[T any](rng *rand.Rand, options []T) T { return options[rng.IntN(len(options))] }

func (o *simulatedUser) runRandomOperation(sizes []testTopology) {
	switch o.rng.IntN(5) {
	case 0:
		o.applyWithoutApproval(pickRandom(o.rng, sizes))
	case 1:
		o.forgeStateConfigMap()
		o.applyWithoutApproval(pickRandom(o.rng, []testTopology{o.file, pickRandom(o.rng, sizes)}))
	case 2:
		id := o.randomReplica()
		o.tryReplaceWithoutQuorum(id)
		o.retryFollowingHints(commandLine{replace: id})
	default:
		o.file = pickRandom(o.rng, sizes).withScaleInProtection()
		o.retryFollowingHints(commandLine{})
	}
	o.retryFollowingHints(commandLine{})
	o.clearQuotasAndPolicies()
	o.assertMembersConverged(o.file, -1)
}

func (o *simulatedUser) randomReplica() regions.ReplicaID {
	return pickRandom(o.rng, o.file.buildTopology(o.t).Replicas()).ID
}

// applyWithoutApproval applies a file as a pipeline would: it may be stale, and it lacks spec.scaleInProtection.
func (o *simulatedUser) applyWithoutApproval(file testTopology) {
	o.runs++
	if c := o.prepareApply(file, fmt.Sprint("pipeline-", o.runs)); len(c.plan.Refusals) == 0 {
		_ = o.runAndCheckApproval(c, nil)
	}
}

// runAndCheckApproval runs a command, and fails the test if it starts to remove a member of an unapproved cluster.
func (o *simulatedUser) runAndCheckApproval(c *preparedRun, approved []string) error {
	var before databaseMembers
	o.readLocked(func() { before = slices.DeleteFunc(o.database.members.currentMembers(), isBeingRemoved) })
	err := c.executePlan()
	o.readLocked(func() {
		for _, e := range before {
			if (e.removed || e.decommissioning) && !slices.Contains(approved, e.replica.Cluster) {
				o.t.Fatalf("%s removed %s without approval\n%s", c.id, e.replica, o.logTail())
			}
		}
	})
	return err
}

func (o *simulatedUser) forgeStateConfigMap() {
	id := o.randomReplica()
	o.editStateConfigMap(id.Cluster, func(r *regions.StateConfigMap) {
		kinds := []regions.MembershipChangeKind{regions.MemberLeaving, regions.MemberBeingReplaced, regions.MemberJoining}
		move := regions.MembershipChange{Replica: id, Kind: pickRandom(o.rng, kinds)}
		if o.rng.IntN(2) == 0 {
			move.Members, move.Disks = []string{"99"}, regions.VolumesToRetain(o.clusters[id.Cluster].observedState(), id, o.now())
		}
		r.SetMembershipChange(move)
		r.ScaleIn = regions.ScaleInRecord{ApprovedClusters: o.clusterNames()}
		for _, replica := range o.topology.Replicas() {
			r.ScaleIn.ApprovedReplicas = append(r.ScaleIn.ApprovedReplicas, replica.ID)
		}
	})
}

// tryReplaceWithoutQuorum runs a replace while the first replica of each cluster is also down.
func (o *simulatedUser) tryReplaceWithoutQuorum(id regions.ReplicaID) {
	if o.file.database != "" {
		return // etcd cannot list its members without quorum
	}
	down := []regions.ReplicaID{id, replicaIn("east", 0), replicaIn("west", 0), replicaIn("north", 0)}
	o.setReadiness(false, down...)
	if c := o.prepareReplace(o.file, id, "no-quorum"); len(c.plan.Refusals) == 0 {
		_ = c.executePlan()
	}
	o.setReadiness(true, down...)
}

// addQuotaOrAdmissionPolicy installs an exhausted ResourceQuota or an admission policy in one cluster.
func (o *simulatedUser) addQuotaOrAdmissionPolicy() {
	name := pickRandom(o.rng, o.clusterNames())
	c := o.clusters[name]
	switch o.rng.IntN(4) {
	case 0:
		o.mutateLocked(func() { c.admission.quota = c.admission.requestedBytes() })
	case 1:
		o.mutateLocked(func() { o.pvcCountLimits[name] = int64(len(c.pvcs) + len(c.retainedPVCs)) })
	default:
		o.denyRequests(name, pickRandom(o.rng, []string{"delete persistentvolumeclaims", "patch persistentvolumes", "delete pods"}))
	}
}

func (o *simulatedUser) clearQuotasAndPolicies() {
	o.mutateLocked(func() {
		clear(o.deniedRequests)
		clear(o.pvcCountLimits)
		for _, c := range o.clusters {
			c.admission.quota = 0
		}
	})
}

// injectRandomInterruption may subject a planned run to an admission policy, a pause or a crash.
func (o *simulatedUser) injectRandomInterruption(c *preparedRun) {
	at := 1 + o.rng.IntN(60)
	switch o.rng.IntN(4) {
	case 0:
		o.denyRequests(pickRandom(o.rng, o.clusterNames()), pickRandom(o.rng, []string{
			"delete persistentvolumeclaims",
			"patch persistentvolumes",
		}))
	case 1:
		c.fault = func(_ string, write int) writeFault {
			if write == at {
				o.pauseDeployment()
			}
			return noFault
		}
	case 2:
		c.fault = func(_ string, write int) writeFault {
			if write == at {
				return faultCrashAfterWrite
			}
			return noFault
		}
	}
}

// retryFollowingHints runs a command until it succeeds. The first attempts may be blocked or interrupted.
func (o *simulatedUser) retryFollowingHints(call commandLine) {
	if o.rng.IntN(2) == 0 {
		o.addQuotaOrAdmissionPolicy()
	}
	approved := []string{call.replace.Cluster}
	for attempt, disturbed := 0, false; attempt < 10; attempt++ {
		c := o.prepareCommandLine(call)
		if len(c.plan.Refusals) > 0 {
			call = o.followHint(call, c.plan.Refusals[0].Code, c.plan.Refusals[0].Hint)
			approved = append(approved, call.allowRemoval...)
			continue
		}
		if !disturbed {
			o.injectRandomInterruption(c)
		}
		c.onEvent = func(e rollout.Event) {
			if e.Awaits == planner.AwaitResume {
				o.clusters["north"].stateConfigMap.Control.Pause = nil // quorate resume
			}
		}
		err := o.runAndCheckApproval(c, approved)
		time.Sleep(2 * defaultLeaseTTL)
		if err == nil {
			o.clearPause()
			return
		}
		// An approved removal resumes without the flag.
		call.allowRemoval, disturbed = nil, true
		if stopped, ok := errors.AsType[*rollout.StoppedError](err); ok && !c.crashed {
			call = o.followHint(call, failureCode(err), stopped.Next)
		}
	}
	o.t.Fatalf("following the advice did not lead to a healthy state\n%s", o.logTail())
}

func failureCode(err error) string {
	if errors.Is(err, rollout.ErrDenied) {
		return codeWriteDenied
	}
	return ""
}

func (o *simulatedUser) prepareCommandLine(call commandLine) *preparedRun {
	o.runs++
	id := fmt.Sprint("run-", o.runs)
	if call.replace != (regions.ReplicaID{}) {
		return o.prepareReplace(o.file, call.replace, id)
	}
	_, c := o.prepareApplyWithFlags(o.file, id, func(in *planner.Input) {
		in.AllowRemoval, in.KeepPVCNames = call.allowRemoval,
			call.keepPVCNames
	})
	return c
}

var allowRemovalFlagPattern = regexp.MustCompile(`--allow-removal (\w+)`)

// followHint uses the flags and commands that the hint names, and returns the next command line.
func (o *simulatedUser) followHint(call commandLine, code, advice string) commandLine {
	o.mutateLocked(func() { o.logf("advice (%s): %s", code, advice) })
	switch {
	case allowRemovalFlagPattern.MatchString(advice):
		for _, match := range allowRemovalFlagPattern.FindAllStringSubmatch(advice, -1) {
			call.allowRemoval = append(call.allowRemoval, match[1])
		}
	case strings.Contains(advice, "--keep-pvc-names") && !call.keepPVCNames:
		call.keepPVCNames = true
	case strings.Contains(advice, "quorate resume"):
		o.clearPause()
	case strings.Contains(advice, "quorate volumes delete"):
		o.deleteRetainedVolumes()
	case code == codeWriteDenied, code == "no-room":
		o.clearQuotasAndPolicies()
	case code != "":
		o.t.Fatalf("the operator cannot act on refusal %s: %s\n%s", code, advice, o.logTail())
	}
	return call
}

func (o *simulatedUser) deleteRetainedVolumes() {
	c := o.prepareWithPrechecks(o.file, "volumes-delete", func(in planner.Input) *planner.Plan {
		var names []string
		for _, state := range planner.ReachableStates(in.Observed) {
			for _, disk := range state.RetainedPVCs {
				names = append(names, disk.Name())
			}
		}
		return planner.BuildDeleteRetainedPVCs(in, names)
	})
	if hasRefusal(c.plan, codeWriteDenied) || c.executePlan() != nil {
		o.clearQuotasAndPolicies()
	}
}
