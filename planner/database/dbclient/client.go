// Package dbclient runs a profile's commands in the pods of a database and parses their output. The CLI, the rollout engine and the
// simulator all use it, each with its own Client.Exec.
//
// Start with Client in client.go. plan_queries.go has the read-only queries that package collector runs.
package dbclient

import (
	"cmp"
	"context"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// Client runs commands in the database's pods.
type Client struct {
	// Exec runs a command in a replica's container. A non-zero exit code is not an error.
	Exec     func(ctx context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error)
	Topology *regions.Topology
	// Port is the value of {port} in commands.
	Port int
	// Timeout replaces the timeouts that the profile sets for its commands, unless it is zero.
	Timeout time.Duration
	// Clock measures timeouts and starts goroutines; nil is the system clock.
	Clock *clock.Clock
	// Sequential runs one command at a time, in the caller's goroutine.
	Sequential bool
	// Forbidden reports whether an error of Exec means that the user lacks permission. It may be nil.
	Forbidden func(error) bool
	// OnError is called when a query fails that a plan can do without. It may be nil.
	OnError func(ctx context.Context, query, cluster string, err error)
	// Schedule, if set, decides when and whether each command runs, and enforces its timeout. It may run a replica's commands one at a
	// time, and may return before Exec does.
	Schedule func(context.Context, Query) (dboutput.Output, error)

	isReusable  func(stdout string) bool
	isDiagnosis bool
	// onMemberFailure is called by queryRunning for each ready member that failed, one at a time.
	onMemberFailure func(regions.ReplicaID, error)
	// statusDiagnosis is set by ForStatus.
	statusDiagnosis func() diagnosis.Reports
}

// Query is a command for Client.Schedule.
type Query struct {
	Replica regions.ReplicaID
	Argv    []string
	Timeout time.Duration
	// IsReusable is set for an expensive query. It reports whether an output may be cached while no pod changes.
	IsReusable func(stdout string) bool
	Run        func(context.Context) (dboutput.Output, error)
	// IsDiagnosis is set for hooks.diagnosis. It explains why other commands hang, so it must not wait for them.
	IsDiagnosis bool
}

// ForStatus returns a client whose ReplicaReports describe the service that applications get. They do not believe a member that names a
// leader while its reads hang, and they use the diagnosis instead of a quorum read that has to commit. diagnose may block.
func (c Client) ForStatus(diagnose func() diagnosis.Reports) Client {
	c.statusDiagnosis = diagnose
	return c
}

// WithReusableOutput returns a client whose queries have Query.IsReusable.
func (c Client) WithReusableOutput(isReusable func(stdout string) bool) Client {
	c.isReusable = isReusable
	return c
}

// Pod is a replica to run a command in, and the value of {host} for that command.
type Pod struct {
	ID   regions.ReplicaID
	Host string
}

// PodOf returns a replica with the host name that its running pod advertises.
func (c Client) PodOf(state regions.ClusterState, id regions.ReplicaID) Pod {
	return Pod{id, planner.CurrentHostname(c.Topology, state, id)}
}

// ReadyPod returns the cluster's first member that is up.
func (c Client) ReadyPod(state regions.ClusterState) (Pod, bool) {
	id, found := replicas.FirstUp(state, replicas.WithPods(state))
	if !found {
		return Pod{}, false
	}
	return c.PodOf(state, id), true
}

// ReadyPods returns the cluster's members that are up.
func (c Client) ReadyPods(state regions.ClusterState) []Pod {
	var pods []Pod
	hosts := planner.CurrentHostnames(c.Topology, state)
	for _, pod := range state.MemberPods() {
		if pod.IsUp() {
			pods = append(pods, Pod{pod.ID, cmp.Or(hosts[pod.ID], planner.Hostname(c.Topology, pod.ID))})
		}
	}
	return pods
}

// Run runs a command with the given timeout. An error is also recorded as the output's Failure.
func (c Client) Run(ctx context.Context, id regions.ReplicaID, argv []string, timeout time.Duration) (out dboutput.Output, err error) {
	exec := func(ctx context.Context) (dboutput.Output, error) { return c.Exec(ctx, id, argv) }
	if c.Schedule != nil {
		out, err = c.Schedule(ctx, Query{id, argv, timeout, c.isReusable, exec, c.isDiagnosis})
	} else {
		ctx, cancel := c.Clock.WithTimeout(ctx, timeout)
		defer cancel()
		out, err = exec(ctx)
	}
	if err != nil {
		out.Failure = err.Error()
	}
	return out, err
}

// RunHook runs one of the profile's commands.
func (c Client) RunHook(ctx context.Context, pod Pod, hook profiles.Hook) (dboutput.Output, error) {
	return c.Run(ctx, pod.ID, hook.Command(pod.Host, c.Port), cmp.Or(c.Timeout, hook.TimeoutDuration()))
}

// Quorum checks in each replica whether the database has a quorum, for at most dboutput.QuorumQueryTimeout in total. run runs a read-only
// command, and puts the reason for a failure into the output.
func (c Client) Quorum(ctx context.Context, commands profiles.Hooks, ids []regions.ReplicaID,
	run func(context.Context, regions.ReplicaID, profiles.Hook) dboutput.Output,
) []dboutput.QuorumStatus {
	ctx, cancel := c.Clock.WithTimeout(ctx, dboutput.QuorumQueryTimeout)
	defer cancel()
	results, checks := make([]dboutput.QuorumStatus, len(ids)), []*profiles.Hook{commands.QuorumRead, commands.NoQuorum}
	c.RunConcurrently(len(ids), dboutput.QuorumQueryConcurrency, func(i int) {
		var outputs [2]dboutput.Output
		c.RunConcurrently(len(checks), 0, func(j int) { outputs[j] = run(ctx, ids[i], *checks[j]) })
		results[i] = dboutput.ReadQuorum(commands, ids[i], outputs[0], outputs[1])
	})
	return results
}

// RunConcurrently calls do for 0 to n-1 concurrently, and waits for all calls. A positive limit bounds the concurrency.
func (c Client) RunConcurrently(n, limit int, do func(i int)) {
	group := c.Clock.Group()
	if limit > 0 {
		group.SetLimit(limit)
	}
	for i := range n {
		if c.Sequential {
			do(i)
		} else {
			group.Go(func() error { do(i); return nil })
		}
	}
	_ = group.Wait() // no call returns an error
}
