package profiletest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/cmd/internal/podlogs"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// target is the scratch deployment.
type target interface {
	// Apply plans and runs `quorate apply`, with extra replicas added to the scaled pool.
	Apply(ctx context.Context, extra int) error
	// Restart and Replace plan and run the commands of the same names.
	Restart(ctx context.Context) error
	Replace(ctx context.Context, id regions.ReplicaID) error
	// SetRunningReplicas scales a StatefulSet without changing the database's members, and kills the surplus pods.
	SetRunningReplicas(ctx context.Context, pool string, count int) error
	Observe(ctx context.Context) (regions.ClusterState, error)
	Exec(ctx context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error)
	// CheckCertificates verifies the certificate that each replica serves.
	CheckCertificates(ctx context.Context) error
	// VerifySnapshot saves a snapshot of a replica, restores it in a helper pod, and reads it.
	VerifySnapshot(ctx context.Context, id regions.ReplicaID) error
}

// checker runs the checks against a scratch deployment, one at a time.
type checker struct {
	target   target
	topology *regions.Topology
	profile  profiles.Profile
	pool     string // the pool whose replicas are stopped, added and removed
	monitor  *commandMonitor

	// grace is how long a database whose pods are ready may take to respond correctly. timeout limits the waits for pods and for recovery.
	grace, timeout time.Duration
	now            func() time.Time
	onResult       func(Result)
	// findFailures describes the failing pods. It may be nil.
	findFailures func(Result) []podlogs.Failure

	results []Result
	// blocker is the failed check after which the database is in an unknown state.
	blocker string
	// extra is the number of replicas that were added to the topology's.
	extra int

	ownership struct {
		sync.Mutex
		verified bool
		foreign  error // once set, no command that may change the database runs again
	}
}

// check is one row of the report.
type check struct {
	name     string
	declared bool
	// blocking is set if no later check may run after a failure.
	blocking bool
	// run returns a summary of what was verified.
	run func(context.Context) (string, error)
}

func (c *checker) initMonitor() {
	c.monitor = &commandMonitor{
		commands: compileCommands(profileCommands(c.profile)), verifyOwnership: c.requireOwnMembers,
		isRetryable: c.profile.Members.IsRetryable, grace: c.grace, now: c.now,
		exercised: map[string]bool{}, succeeded: map[string]bool{},
	}
	c.monitor.readOnly = slices.Concat(lists.Map(c.queries(), func(q query) string { return q.key }),
		c.monitor.keysWithPrefix("hooks.healthCheck."), c.monitor.keysWithPrefix("hooks.ownStatus."),
		[]string{"hooks.clusterID", "members.list", keyLeaderQuery})
}

// runAll returns the result of every check.
func (c *checker) runAll(ctx context.Context) []Result {
	h, members := c.profile.Hooks, c.profile.Members
	isRunning := c.installAndCheckBasics(ctx)
	blocker := c.blocker
	if isRunning {
		c.blocker = "" // the other read-only commands help to find the cause of a failure
	}
	for _, q := range c.queries() {
		c.runCheck(ctx, check{name: q.name(), declared: q.hook != nil, run: func(ctx context.Context) (string, error) {
			return c.runQuery(ctx, q)
		}})
	}
	c.blocker = blocker
	for _, next := range []check{
		{"member-ownership", members.List != nil, true, c.checkOwnership},
		{"leader", h.LeadershipTransfer != nil, false, c.checkLeader},
		{"leadership-transfer", h.LeadershipTransfer.CanTransfer(), false, c.checkLeadershipTransfer},
		{"client", c.profile.Client != nil, false, c.checkClient},
		{"write-audit", h.WriteAudit != nil, false, c.checkWriteAudit},
		{"replication-factor", h.Replication != nil, false, c.checkReplicationFactor},
		{"version-pinning", c.profile.Upgrade.Finalization != nil, false, c.checkVersionPinning},
		{"certificates", len(c.profile.Certificates.Issued) > 0, false, c.checkCertificates},
		{"snapshots", c.profile.Snapshots != nil, false, c.checkSnapshots},
		{"member-down", h.HealthCheck != nil, true, c.checkMemberDown},
		{"rolling-restart", true, true, c.checkRollingRestart},
		{"add-member", members.List != nil, true, c.checkAddMember},
		{"remove-member", members.CanRemove(), true, c.checkRemoveMember},
		{"replace-member", members.CanRemove() || members.KeepsMemberOnReplace(), true, c.checkReplaceMember},
		{"no-lost-writes", h.WriteAudit != nil, false, c.checkNoLostWrites},
		{"quorum-loss", h.QuorumRead != nil, true, c.checkQuorumLoss},
	} {
		c.runCheck(ctx, next)
	}
	return c.results
}

func (c *checker) runCheck(ctx context.Context, next check) { c.addResult(next, c.evaluate(ctx, next)) }

func (c *checker) addResult(of check, result Result) {
	if result.Verdict == Fail && of.blocking && c.blocker == "" {
		c.blocker = of.name
	}
	if result.Verdict == Fail && c.findFailures != nil && !slices.ContainsFunc(c.results, func(r Result) bool { return len(r.Pods) > 0 }) {
		result.Pods = c.findFailures(result)
	}
	c.results = append(c.results, result)
	c.onResult(result)
}

func (c *checker) evaluate(ctx context.Context, next check) Result {
	switch {
	case !next.declared:
		return Result{Check: next.name, Verdict: NotDeclared}
	case ctx.Err() == nil && c.blocker != "":
		return Result{Check: next.name, Verdict: Skipped, Message: c.blocker + " failed"}
	}
	began, summary, err := c.now(), "", ctx.Err()
	if err == nil {
		summary, err = next.run(ctx)
	}
	took := c.now().Sub(began).Round(time.Millisecond)
	result := Result{Check: next.name, Verdict: Pass, Message: summary, DurationSeconds: took.Seconds()}
	switch skipped, isSkipped := errors.AsType[skipError](err); {
	case err == nil:
	case isSkipped:
		result.Verdict, result.Message = Skipped, skipped.Error()
	case ctx.Err() != nil:
		result.Verdict, result.Message = Skipped, "interrupted"
	default:
		result.Verdict, result.Message, result.Command = Fail, err.Error(), executionOf(err)
	}
	return result
}

// requirePassed skips a check that builds on an earlier one.
func (c *checker) requirePassed(name string) error {
	if slices.ContainsFunc(c.results, func(r Result) bool { return r.Check == name && r.Verdict == Pass }) {
		return nil
	}
	return skipError(name + " did not pass")
}

// retryInterval limits the rate of commands, each of which uses CPU in a replica.
const retryInterval = time.Second

// briefRetry is how long a command is retried when the database is known to have started.
const briefRetry = 3 * time.Second

// retry repeats an attempt until it succeeds or the limit has passed. A missing program or a foreign member is not retried.
func (c *checker) retry(ctx context.Context, limit time.Duration, attempt func() error) error {
	for deadline := c.now().Add(limit); ; timers.Sleep(ctx, retryInterval) {
		err := attempt()
		if err == nil || ctx.Err() != nil || errors.Is(err, errMissingProgram) || errors.Is(err, errForeignMember) ||
			!c.now().Before(deadline) {
			return err
		}
	}
}

// pods returns the replicas that should be running. Those of the scaled pool come first.
func (c *checker) pods() []dbclient.Pod {
	var ids []regions.ReplicaID
	for ordinal := range quorumSize + c.extra {
		ids = append(ids, regions.ReplicaID{Cluster: c.topology.OrderedClusters()[0].Name, Pool: c.pool, Ordinal: ordinal})
	}
	for _, r := range c.topology.Replicas() {
		if r.ID.Pool != c.pool {
			ids = append(ids, r.ID)
		}
	}
	return lists.Map(ids, func(id regions.ReplicaID) dbclient.Pod {
		return dbclient.Pod{ID: id, Host: planner.Hostname(c.topology, id)}
	})
}

func (c *checker) voters() []dbclient.Pod {
	return lists.Filter(c.pods(), func(p dbclient.Pod) bool { return c.topology.IsVotingPool(p.ID.Pool) })
}

// exec runs a command through the monitor.
func (c *checker) exec(ctx context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
	return c.monitor.run(ctx, argv, func() (dboutput.Output, error) { return c.target.Exec(ctx, id, argv) })
}

// invocation is one of the profile's commands, ready to run.
type invocation struct {
	key    string
	hook   profiles.Hook
	pod    dbclient.Pod
	target string // the value of {target}
	// inLeader replaces pod with the current leader.
	inLeader bool
	// parse checks the standard output of a command that succeeded. It may be nil.
	parse func(stdout string) error
}

// invoke runs a command once. An error has the command and its output.
func (c *checker) invoke(ctx context.Context, i invocation) (dboutput.Output, error) {
	if i.inLeader {
		all, err := c.waitForLeader(ctx)
		if err != nil {
			return dboutput.Output{}, err
		}
		i.pod = all[0].pod
	}
	argv, err := i.hook.CommandFor(i.pod.Host, c.profile.SeedPort, i.target)
	if err != nil {
		return dboutput.Output{}, fmt.Errorf("%s: %w", i.key, err)
	}
	out, execErr := dbclient.Client{Exec: c.exec}.Run(ctx, i.pod.ID, argv, i.hook.TimeoutDuration())
	execution := newExecution(i.key, i.pod.ID, argv, out)
	switch {
	case executionOf(execErr) != nil: // the members could not be verified
		return out, execErr
	case isMissingProgram(execution):
		err = errMissingProgram
	case execErr != nil:
		err = errors.New("the command did not finish")
	case !out.Succeeded(i.hook):
		err = fmt.Errorf("the command failed with exit code %d", out.ExitCode)
	case i.parse != nil:
		err = i.parse(out.Stdout)
	}
	if err != nil {
		return out, commandError{err, execution}
	}
	return out, nil
}

// invokeWithRetry is for commands that can be repeated safely.
func (c *checker) invokeWithRetry(ctx context.Context, limit time.Duration, i invocation) error {
	return c.retry(ctx, limit, func() error {
		_, err := c.invoke(ctx, i)
		return err
	})
}

// waitForPods waits until the pods of the replicas are ready.
func (c *checker) waitForPods(ctx context.Context, limit time.Duration) error {
	return c.retry(ctx, limit, func() error {
		state, err := c.target.Observe(ctx)
		for _, p := range c.pods() {
			if pod := regions.FindPod(state, p.ID); err == nil && (pod == nil || !pod.IsUp()) {
				err = fmt.Errorf("pod %s is not ready after %s", p.ID, limit)
			}
		}
		return err
	})
}
