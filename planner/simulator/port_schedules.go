package simulator

import (
	"context"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

// The simulator stores the schedules' objects and tokens, and starts no Job.

func (p evictionsPort) IssueScheduleTokens(ctx context.Context, cluster string, tasks, peers []string) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "schedule-tokens", func() error {
		p.checkLockAndIntent(cluster, "schedule-tokens")
		if c.scheduleTokens == nil {
			c.scheduleTokens = map[string][]regions.Credential{}
		}
		for _, task := range tasks {
			for _, peer := range peers {
				c.scheduleTokens[task] = append(c.scheduleTokens[task], regions.Credential{Cluster: peer})
			}
		}
		return nil
	})
}

func (c *fakeCluster) schedulesState() *regions.SchedulesState {
	if !c.sim.topology.HasSchedules() {
		return nil
	}
	state := &regions.SchedulesState{}
	for _, task := range schedules.Tasks(c.sim.topology) {
		state.Tasks = append(state.Tasks, regions.TaskState{
			Name: task.Name, Cron: task.Cron, Changed: c.sim.now(), Credentials: c.scheduleTokens[task.Name],
		})
	}
	return state
}
