package simulator

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

type podExecFunc func(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error)

// extraCommandPods adds commands, by program name, to those of the simulated database.
type extraCommandPods struct {
	rollout.Pods
	commands map[string]podExecFunc
}

func (p extraCommandPods) Exec(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error) {
	if run := p.commands[argv[0]]; run != nil {
		return run(ctx, id, argv)
	}
	return p.Pods.Exec(ctx, id, argv)
}

func (c *preparedRun) executeWithCommands(commands map[string]podExecFunc) error {
	defer c.cancel()
	ports := c.enginePorts()
	ports.Pods = extraCommandPods{ports.Pods, commands}
	return rollout.Run(c.ctx, ports, c.work, c.plan)
}

// useStepDown replaces etcd's leadership commands with a boolean query and a step-down, and returns their implementations. elect chooses
// the next leader.
func (c *preparedRun) useStepDown(elect func(leader regions.ReplicaID) regions.ReplicaID) map[string]podExecFunc {
	pods, etcd, port := c.enginePorts().Pods, *c.work.Profile.Hooks.LeadershipTransfer, c.work.Profile.SeedPort
	c.work.Profile.Hooks.LeadershipTransfer = &profiles.LeadershipTransfer{
		Query: profiles.LeaderQuery{
			Hook: profiles.Hook{Argv: []string{"role"}, Timeout: "5s"}, Format: profiles.FormatKeyValue,
			IsLeader: profiles.RowCondition{"leader": "true"},
		},
		Transfer: profiles.Hook{Argv: []string{"step-down"}, Timeout: "5s"},
	}
	return map[string]podExecFunc{
		"role": func(ctx context.Context, id regions.ReplicaID, _ []string) (rollout.ExecResult, error) {
			result, err := pods.Exec(ctx, id, etcd.Query.Command("", port))
			c.sim.readLocked(func() { result.Stdout = fmt.Sprint("leader ", c.sim.asEtcd().leaderReports[id].isLeader) })
			return result, err
		},
		"step-down": func(ctx context.Context, id regions.ReplicaID, _ []string) (rollout.ExecResult, error) {
			var successor uint64
			c.sim.readLocked(func() { successor = c.sim.asEtcd().memberIDOf(elect(id)) })
			argv, _ := etcd.Transfer.CommandFor("", port, fmt.Sprint(successor))
			return pods.Exec(ctx, id, argv)
		},
	}
}

func bankReplica(cluster string, ordinal int) regions.ReplicaID {
	return regions.ReplicaID{Cluster: cluster, Pool: "bank", Ordinal: ordinal}
}

// The simulator reports a violation if the leader is taken down.
func TestStepDown(t *testing.T) {
	runScenarios(t, map[string]func(*testSimulator){
		"the next replica to restart wins every election": func(f *testSimulator) {
			two := installEtcd(f, nil, "west/bank-0").withImage(etcdImageV2)
			order, c := expectedUpdateOrder(two), f.prepareApply(two, "update")
			assert.NilError(f.t, c.executeWithCommands(c.useStepDown(func(leader regions.ReplicaID) regions.ReplicaID {
				return order[(slices.Index(order, leader)+1)%len(order)]
			})))
			f.assertConverged(two)
			assert.Equal(f.t, f.leaderTransferCount(), 3)
		},
		"leadership leaves an evacuated region": func(f *testSimulator) {
			for _, first := range []int{0, 1} {
				one := installEtcd(f, fiveReplicaCounts(), bankReplica("east", first).String())
				c := f.prepareEvacuate(one, "r-east", fmt.Sprint("evacuate", first))
				assert.NilError(f.t, c.executeWithCommands(c.useStepDown(func(leader regions.ReplicaID) regions.ReplicaID {
					if leader.Ordinal == first {
						return bankReplica("east", 1-first)
					}
					return bankReplica("west", 0)
				})))
				assert.Equal(f.t, f.leaderTransferCount(), 2*(first+1))
				f.mustRun(f.prepareRestore(one, "r-east", fmt.Sprint("restore", first)))
			}
		},
		"the leader is re-elected": func(f *testSimulator) {
			c := f.prepareApply(installEtcd(f, nil, "west/bank-0").withImage(etcdImageV2), "update")
			commands := c.useStepDown(func(leader regions.ReplicaID) regions.ReplicaID { return leader })
			assert.Assert(f.t, c.executeWithCommands(commands) != nil)
			assert.Equal(f.t, len(f.disruptedReplicas()), 0)
		},
	})
}

func TestLeaderQueryWithoutTransfer(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		two := installEtcd(f, nil, "west/bank-0").withImage(etcdImageV2)
		c := f.prepareApply(two, "update")
		c.work.Profile.Hooks.LeadershipTransfer = &profiles.LeadershipTransfer{Query: c.work.Profile.Hooks.LeadershipTransfer.Query}
		assert.NilError(t, c.executePlan())
		f.mutateLocked(func() { // without a transfer, this invariant does not apply
			f.violations = slices.DeleteFunc(f.violations, func(v string) bool { return strings.HasSuffix(v, "while it was the leader") })
		})
		f.assertConverged(two)
		assert.Equal(t, f.leaderTransferCount(), 0)
	})
}

// addReplicaCheck adds a table that runs on every replica, and fails on one of them.
func (c *preparedRun) addReplicaCheck(failing regions.ReplicaID) map[string]podExecFunc {
	check := *c.work.Profile.Hooks.HealthCheck
	check.Tables = append(slices.Clone(check.Tables),
		profiles.HealthTable{Name: "ping", RunOn: profiles.RunOnEveryReplica, Argv: []string{"ping"}, Timeout: "5s"})
	c.work.Profile.Hooks.HealthCheck = &check
	return map[string]podExecFunc{"ping": func(_ context.Context, id regions.ReplicaID, _ []string) (rollout.ExecResult, error) {
		if id == failing {
			return rollout.ExecResult{ExitCode: 1}, nil
		}
		return rollout.ExecResult{}, nil
	}}
}

func TestHealthCheckOnEveryReplica(t *testing.T) {
	seven, five := sevenNodeCockroach(), fiveNodeCockroach()
	runScenarios(t, map[string]func(*testSimulator){
		"a failing replica stops the update": func(f *testSimulator) {
			c := f.prepareApply(installEtcd(f, fiveReplicaCounts(), "").withImage(etcdImageV2), "update")
			assert.Assert(f.t, c.executeWithCommands(c.addReplicaCheck(bankReplica("east", 1))) != nil)
			assert.Assert(f.t, len(f.disruptedReplicas()) <= 1, f.disruptedReplicas())
		},
		"replicas that are removed or added need not pass": func(f *testSimulator) {
			f.mustApply(seven, "install")
			c := f.prepareApply(five, "scale down")
			assert.NilError(f.t, c.executeWithCommands(c.addReplicaCheck(c.plan.RemovedReplicas()[0])))
			c = f.prepareApply(seven, "scale up")
			assert.NilError(f.t, c.executeWithCommands(c.addReplicaCheck(regions.ReplicaID{})))
		},
		"an evacuated region is not queried": func(f *testSimulator) {
			one := installEtcd(f, fiveReplicaCounts(), "west/bank-0")
			c := f.prepareEvacuate(one, "r-north", "evacuate")
			assert.NilError(f.t, c.executeWithCommands(c.addReplicaCheck(regions.ReplicaID{})))
		},
	})
}
