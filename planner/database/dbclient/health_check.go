package dbclient

import (
	"cmp"
	"context"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dboutput"
)

// QueryHealth runs the health check's commands in the pods of one cluster, concurrently, so that they describe the same moment. The first
// pod runs the tables that need one replica per cluster, and its response comes first. If other tables run on every replica or on the
// leader, a response for each pod follows. how is only used to find the leader. The errors are those of Exec, and are also recorded in the
// responses.
func (c Client) QueryHealth(ctx context.Context, check profiles.HealthCheck, how *profiles.LeadershipTransfer, cluster string,
	pods []Pod,
) ([]dboutput.HealthResponse, []error) {
	if len(pods) == 0 {
		return nil, nil
	}
	runTable := func(pod Pod, i int, into *dboutput.HealthResponse) (err error) {
		t := check.Tables[i]
		into.Outputs[i], err = c.Run(ctx, pod.ID, t.Command(pod.Host, c.Port), cmp.Or(c.Timeout, t.TimeoutDuration()))
		return err
	}
	runLeaderTables := func(pod Pod, into *dboutput.HealthResponse) []error {
		out, err := c.RunHook(ctx, pod, how.Query.Hook)
		report := c.readLeaderReport(how.Query, pod, out, err)
		if report.Err != nil {
			into.LeaderProblem = report.Err.Error()
			return []error{err}
		}
		errs := make([]error, len(check.Tables))
		into.IsLeader = report.IsLeader
		c.RunConcurrently(len(errs), 0, func(i int) {
			if report.IsLeader && check.Tables[i].RunsOnLeader() {
				errs[i] = runTable(pod, i, into)
			}
		})
		return errs
	}
	var queries []func() []error
	var responses []*dboutput.HealthResponse
	addResponse := func(pod Pod, host string) {
		r := &dboutput.HealthResponse{Cluster: cluster, Host: host, Outputs: make([]dboutput.Output, len(check.Tables))}
		responses = append(responses, r)
		if host != "" && check.QueriesLeader() && how != nil {
			queries = append(queries, func() []error { return runLeaderTables(pod, r) })
		}
		for i, table := range check.Tables {
			if !table.RunsOnLeader() && table.RunsOnEveryReplica() == (host != "") {
				queries = append(queries, func() []error { return []error{runTable(pod, i, r)} })
			}
		}
	}
	addResponse(pods[0], "")
	if check.QueriesEveryReplica() || check.QueriesLeader() {
		for _, pod := range pods {
			addResponse(pod, pod.Host)
		}
	}
	errs := make([][]error, len(queries))
	c.RunConcurrently(len(queries), dboutput.QuorumQueryConcurrency, func(i int) { errs[i] = queries[i]() })
	return lists.Map(responses, func(r *dboutput.HealthResponse) dboutput.HealthResponse { return *r }), slices.Concat(errs...)
}
