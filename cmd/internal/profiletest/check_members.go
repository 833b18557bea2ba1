package profiletest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

var errForeignMember = errors.New("the database lists a member that is not a scratch replica, so no command may change it")

// listMembers lists the members through one replica, and passes those that were not removed to verify.
func (c *checker) listMembers(ctx context.Context, pod dbclient.Pod, verify func(regions.DatabaseMembers) error) error {
	list := *c.profile.Members.List
	_, err := c.invoke(ctx, invocation{key: "members.list", hook: list.Hook, pod: pod, parse: func(stdout string) error {
		state, err := c.target.Observe(ctx)
		if err != nil {
			return err
		}
		members, err := planner.ReadMembers(c.topology, list, stdout, state)
		if err != nil {
			return err
		}
		return verify(slices.DeleteFunc(members, func(m regions.DatabaseMember) bool { return m.Removed }))
	}})
	return err
}

// checkMemberList verifies that every replica lists one live voter for each voting replica, and no other members.
func (c *checker) checkMemberList(ctx context.Context) (string, error) {
	verify := func(members regions.DatabaseMembers) error {
		for _, m := range members {
			if !c.isOwnMember(m) {
				return fmt.Errorf("member %s has the address %s, which matches no replica of the test", texts.SafeValue(m.ID),
					texts.SafeValue(m.Address))
			}
		}
		for _, pod := range c.voters() {
			if own := members.ForReplica(pod.ID); len(own) != 1 || !own[0].Live || !own[0].Started || own[0].Learner {
				return fmt.Errorf("%s is not listed as exactly one live voter", pod.ID)
			}
		}
		return nil
	}
	for _, pod := range c.voters() {
		if err := c.retry(ctx, c.grace, func() error { return c.listMembers(ctx, pod, verify) }); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%d members", len(c.voters())), nil
}

func (c *checker) isOwnMember(m regions.DatabaseMember) bool {
	return slices.ContainsFunc(c.pods(), func(p dbclient.Pod) bool { return p.ID == m.Replica })
}

func (c *checker) checkOwnership(ctx context.Context) (string, error) {
	c.ownership.Lock()
	c.ownership.verified = false
	c.ownership.Unlock()
	return "every member is a scratch replica", c.requireOwnMembers(ctx)
}

// requireOwnMembers succeeds if every replica lists only scratch replicas. The result holds until the next operation of the engine.
func (c *checker) requireOwnMembers(ctx context.Context) error {
	c.ownership.Lock()
	defer c.ownership.Unlock()
	if c.ownership.foreign != nil || c.ownership.verified || c.profile.Members.List == nil {
		return c.ownership.foreign
	}
	verify := func(members regions.DatabaseMembers) error {
		if at := slices.IndexFunc(members, func(m regions.DatabaseMember) bool { return !c.isOwnMember(m) }); at >= 0 {
			return fmt.Errorf("%w: %s", errForeignMember, texts.SafeValue(members[at].Address))
		}
		return nil
	}
	for _, pod := range c.voters() {
		err := c.retry(ctx, c.grace, func() error { return c.listMembers(ctx, pod, verify) })
		if errors.Is(err, errForeignMember) {
			c.ownership.foreign = err
		}
		if err != nil {
			return err
		}
	}
	c.ownership.verified = true
	return nil
}

// runOperation verifies the members before and after an operation of the engine, which leaves extra additional replicas.
func (c *checker) runOperation(ctx context.Context, extra int, operation func(context.Context) error) error {
	if _, err := c.checkOwnership(ctx); err != nil {
		return err
	}
	if err := c.monitor.watchRun(ctx, operation); err != nil {
		return err
	}
	if c.extra = extra; c.profile.Members.List == nil {
		return nil
	}
	_, err := c.checkMemberList(ctx)
	return err
}

func (c *checker) checkRollingRestart(ctx context.Context) (string, error) {
	return fmt.Sprintf("%d replicas", len(c.pods())), c.runOperation(ctx, c.extra, c.target.Restart)
}

const errStaticMembership = skipError("spec.membership is static")

func (c *checker) checkAddMember(ctx context.Context) (string, error) { return c.scale(ctx, 1) }

func (c *checker) checkRemoveMember(ctx context.Context) (string, error) { return c.scale(ctx, 0) }

func (c *checker) scale(ctx context.Context, extra int) (string, error) {
	if c.topology.HasStaticMembership() {
		return "", errStaticMembership
	}
	summary := fmt.Sprintf("scaled from %d to %d replicas", quorumSize+c.extra, quorumSize+extra)
	return summary, c.runOperation(ctx, extra, func(ctx context.Context) error { return c.target.Apply(ctx, extra) })
}

func (c *checker) checkReplaceMember(ctx context.Context) (string, error) {
	if c.topology.HasStaticMembership() {
		return "", errStaticMembership
	}
	id := c.pods()[0].ID // the first replica is the one most likely to bootstrap a second database
	return id.Pod() + " rejoined with an empty volume",
		c.runOperation(ctx, c.extra, func(ctx context.Context) error { return c.target.Replace(ctx, id) })
}

// checkMemberDown verifies that the health check fails in the remaining replicas while one is stopped, and passes after its return.
func (c *checker) checkMemberDown(ctx context.Context) (string, error) {
	stopped := c.pods()[quorumSize-1]
	remaining := lists.Filter(c.pods(), func(p dbclient.Pod) bool { return p != stopped })
	if err := c.target.SetRunningReplicas(ctx, c.pool, quorumSize-1); err != nil {
		return "", err
	}
	tables := c.profile.Hooks.HealthCheck.Tables
	checksOthers, limit := slices.ContainsFunc(tables, func(t profiles.HealthTable) bool { return !t.RunsOnEveryReplica() }), c.grace
	if checksOthers {
		limit *= slowFactor
	}
	missed := c.retry(ctx, limit, func() error {
		if c.queryHealth(ctx, remaining, dboutput.EvaluateHealthExcluding) == nil {
			return fmt.Errorf("the health check still passes %s after %s was stopped", limit, stopped.ID)
		}
		return nil
	})
	if missed != nil && checksOthers {
		table := tables[slices.IndexFunc(tables, func(t profiles.HealthTable) bool { return !t.RunsOnEveryReplica() })]
		return "", c.withOutputOf(ctx, missed, remaining[0], table)
	}
	err := cmp.Or(c.target.SetRunningReplicas(ctx, c.pool, quorumSize), ctx.Err())
	if err == nil {
		err = c.waitForPods(ctx, c.timeout)
	}
	if err == nil {
		err = c.retry(ctx, c.timeout, func() error { return c.queryHealth(ctx, c.pods(), dboutput.EvaluateHealthExcluding) })
	}
	if err == nil && missed != nil {
		err = skipError("the health check inspects each replica separately, so the others do not report a stopped replica")
	}
	return "the health check fails while a replica is down, and passes after its return", err
}

// withOutputOf adds a health table's current output to an error.
func (c *checker) withOutputOf(ctx context.Context, err error, pod dbclient.Pod, table profiles.HealthTable) error {
	if table.RunsOnLeader() {
		search := dbclient.LeaderSearch{
			Query: c.profile.Hooks.LeadershipTransfer.Query, Replicas: lists.Map(c.voters(), func(p dbclient.Pod) regions.ReplicaID {
				return p.ID
			}),
			HostOf: func(_ context.Context, id regions.ReplicaID) string { return planner.Hostname(c.topology, id) },
		}
		if id, err := (dbclient.Client{Exec: c.exec, Port: c.profile.SeedPort}).FindLeader(ctx, search); err == nil {
			pod = dbclient.Pod{ID: id, Host: search.HostOf(ctx, id)}
		}
	}
	argv := table.Command(pod.Host, c.profile.SeedPort)
	out, _ := dbclient.Client{Exec: c.exec}.Run(ctx, pod.ID, argv, table.TimeoutDuration()) // the output includes any error
	return commandError{err, newExecution("hooks.healthCheck", pod.ID, argv, out)}
}

// checkQuorumLoss runs last, because it leaves only one replica running.
func (c *checker) checkQuorumLoss(ctx context.Context) (string, error) {
	if err := c.requirePassed("quorum-read"); err != nil {
		return "", err
	}
	if len(c.voters()) != quorumSize+c.extra {
		return "", skipError("several pools vote")
	}
	if err := c.target.SetRunningReplicas(ctx, c.pool, 1); err != nil {
		return "", err
	}
	h, pod, limit := c.profile.Hooks, c.pods()[0], slowFactor*c.grace
	err := c.retry(ctx, limit, func() error {
		_, err := c.invoke(ctx, invocation{key: "hooks.quorumRead", hook: *h.QuorumRead, pod: pod, parse: func(string) error {
			return errReadWithoutQuorum
		}})
		if errors.Is(err, errReadWithoutQuorum) {
			return err
		}
		return ctx.Err()
	})
	if err != nil || h.NoQuorum == nil {
		return "the quorum read fails", err
	}
	return "the quorum read fails, and the replica reports the loss", c.retry(ctx, limit, func() error {
		out, err := c.invoke(ctx, invocation{key: "hooks.noQuorum", hook: *h.NoQuorum, pod: pod, parse: func(string) error {
			return errors.New(`the output does not match "alreadyDone", although there is no quorum`)
		}})
		if h.NoQuorum.IsAlreadyDone(out.Stdout + "\n" + out.Stderr) {
			return nil
		}
		return err
	})
}

var errReadWithoutQuorum = errors.New("the read still succeeds with only one replica running, so it does not need a quorum")
