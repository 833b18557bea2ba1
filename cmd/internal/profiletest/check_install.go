package profiletest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// installAndCheckBasics installs the database, and reports whether its pods became ready. The engine would wait for a wrong health check,
// database ID or member list until its timeout. They are therefore checked as soon as the pods are ready, and a failure stops the run.
func (c *checker) installAndCheckBasics(ctx context.Context) (isRunning bool) {
	basics := []check{
		{"health-check", c.profile.Hooks.HealthCheck != nil, true, c.checkHealth},
		{"database-id", c.profile.Hooks.ClusterID != nil, true, c.checkDatabaseID},
		{"member-list", c.profile.Members.List != nil, true, c.checkMemberList},
	}
	installCtx, stopInstall := context.WithCancelCause(ctx)
	defer stopInstall(nil)
	waitCtx, stopWaiting := context.WithCancelCause(ctx)
	defer stopWaiting(nil)

	install, installed := check{name: "install", declared: true, blocking: true}, Result{}
	install.run = func(context.Context) (string, error) {
		err := c.monitor.watchRun(installCtx, func(ctx context.Context) error { return c.target.Apply(ctx, 0) })
		stopWaiting(cmp.Or(err, errInstalled))
		return fmt.Sprintf("%d replicas", len(c.pods())), err
	}
	var group sync.WaitGroup
	group.Go(func() { installed = c.evaluate(ctx, install) })

	results := make([]Result, len(basics))
	if isRunning = c.waitUntilStarted(waitCtx) == nil || errors.Is(context.Cause(waitCtx), errInstalled); isRunning {
		c.monitor.markStarted()
		for i, basic := range basics {
			group.Go(func() {
				if results[i] = c.evaluate(ctx, basic); results[i].Verdict == Fail {
					stopInstall(skipError("stopped, because " + basic.name + " failed"))
				}
			})
		}
	}
	group.Wait()

	c.addResult(install, installed)
	for i, basic := range basics {
		if !isRunning {
			results[i] = c.evaluate(ctx, basic)
		}
		c.addResult(basic, results[i])
	}
	return isRunning
}

var errInstalled = errors.New("the installation has finished")

// waitUntilStarted has no deadline of its own: the installation has one, and cancels ctx when it ends.
func (c *checker) waitUntilStarted(ctx context.Context) error {
	const unlimited = time.Duration(math.MaxInt64)
	return c.retry(ctx, unlimited, func() error {
		if c.profile.Hooks.Init != nil && !c.monitor.wasExercised(keyInit) {
			return errors.New("the database is not initialised")
		}
		return c.waitForPods(ctx, 0)
	})
}

// checkHealth tolerates missing data copies, which a new database needs time to create. The installation waits for them.
func (c *checker) checkHealth(ctx context.Context) (string, error) {
	return "passes on a healthy database", c.retry(ctx, c.grace, func() error {
		return c.queryHealth(ctx, c.pods(), dboutput.EvaluateHealthForScaleUp)
	})
}

type healthEvaluator func(check profiles.HealthCheck, port int, responses []dboutput.HealthResponse, hosts, unavailable []string) []string

// queryHealth runs the health check in the given pods, and expects all replicas to be healthy. It runs one table at a time, so that an
// error has the command that caused it.
func (c *checker) queryHealth(ctx context.Context, pods []dbclient.Pod, evaluate healthEvaluator) error {
	hosts := lists.Map(c.pods(), func(p dbclient.Pod) string { return p.Host })
	for i, table := range c.profile.Hooks.HealthCheck.Tables {
		var executions []*Execution
		tableKey := fmt.Sprintf("hooks.healthCheck.tables[%d]", i)
		client := dbclient.Client{Topology: c.topology, Port: c.profile.SeedPort, Sequential: true}
		client.Exec = func(ctx context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
			out, err := c.exec(ctx, id, argv)
			key := tableKey
			if keys, _ := c.monitor.keysOf(argv); table.RunsOnLeader() && !slices.Contains(keys, tableKey) {
				key = keyLeaderQuery
			}
			executions = append(executions, newExecution(key, id, argv, out))
			return out, err
		}
		single := profiles.HealthCheck{Tables: []profiles.HealthTable{table}}
		// they include the errors
		responses, _ := client.QueryHealth(ctx, single, c.profile.Hooks.LeadershipTransfer, pods[0].ID.Cluster, pods)
		problems := evaluate(single, c.profile.SeedPort, responses, hosts, nil)
		if table.RunsOnEveryReplica() { // that a stopped replica was not queried says nothing about the profile
			problems = lists.Difference(problems, evaluate(single, c.profile.SeedPort, nil, hosts, nil))
		}
		if len(problems) == 0 {
			continue
		}
		at := slices.IndexFunc(executions, (*Execution).failed)
		if at < 0 {
			at = slices.IndexFunc(executions, func(e *Execution) bool { return e.Key == tableKey })
		}
		execution := executions[max(0, at)]
		if isMissingProgram(execution) {
			return commandError{errMissingProgram, execution}
		}
		return commandError{errors.New(strings.Join(problems, "; ")), execution}
	}
	return nil
}

func (c *checker) checkDatabaseID(ctx context.Context) (string, error) {
	hook, first := *c.profile.Hooks.ClusterID, ""
	for _, pod := range c.voters() {
		err := c.invokeWithRetry(ctx, c.grace, invocation{key: "hooks.clusterID", hook: hook, pod: pod, parse: func(stdout string) error {
			id, err := hook.Extract(stdout)
			switch {
			case err != nil || id == "":
				return errNoValue
			case first != "" && id != first:
				return fmt.Errorf("the replicas report different database IDs: %s and %s", texts.SafeValue(first), texts.SafeValue(id))
			}
			first = id
			return nil
		}})
		if err != nil {
			return "", err
		}
	}
	return "all replicas report " + texts.SafeValue(first), nil
}

var errNoValue = errors.New(`the command's "value" or "valueField" matches nothing in its output`)
