package dbclient

import (
	"cmp"
	"context"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
)

// QueryHealth runs the health check's commands in the pods of one cluster, concurrently, so that they describe the same moment. The first
// pod runs the tables that need one replica per cluster, and its response comes first. If other tables run on every replica, a response
// for each pod follows. The errors are those of Exec, and are also recorded in the outputs.
func (c Client) QueryHealth(ctx context.Context, check kustomize.Gate, cluster string, pods []Pod) ([]answers.HealthResponse, []error) {
	if len(pods) == 0 {
		return nil, nil
	}
	type query struct {
		pod   Pod
		table kustomize.HealthTable
		into  *answers.Output
	}
	var queries []query
	var responses []answers.HealthResponse
	addResponse := func(pod Pod, host string) {
		outputs := make([]answers.Output, len(check.Tables))
		responses = append(responses, answers.HealthResponse{Cluster: cluster, Host: host, Outputs: outputs})
		for i, table := range check.Tables {
			if table.RunsOnEveryReplica() == (host != "") {
				queries = append(queries, query{pod, table, &outputs[i]})
			}
		}
	}
	addResponse(pods[0], "")
	if check.QueriesEveryReplica() {
		for _, pod := range pods {
			addResponse(pod, pod.Host)
		}
	}
	errs := make([]error, len(queries))
	c.RunConcurrently(len(queries), answers.QuorumQueryConcurrency, func(i int) {
		q := queries[i]
		*q.into, errs[i] = c.Run(ctx, q.pod.ID, q.table.Command(q.pod.Host, c.Port), cmp.Or(c.Timeout, q.table.TimeoutDuration()))
	})
	return responses, errs
}
