package dbclient

import (
	"context"
	"errors"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// clusterWith returns a cluster with one running pod for each readiness value.
func clusterWith(name string, ready ...bool) planner.Observation {
	state := regions.ClusterState{Cluster: name}
	for i, r := range ready {
		id := regions.ReplicaID{Cluster: name, Pool: "db", Ordinal: i}
		state.Pods = append(state.Pods, regions.PodState{ID: id, Phase: "Running", Ready: r})
	}
	return planner.Observation{Cluster: name, State: state}
}

func TestQueryAnyTriesOneReadyPodPerCluster(t *testing.T) {
	t.Parallel()
	var tried []string
	c := Client{Topology: &regions.Topology{}}
	c.Exec = func(_ context.Context, id regions.ReplicaID, _ []string) (dboutput.Output, error) {
		tried = append(tried, id.String())
		if id.Cluster == "b" {
			return dboutput.Output{Stderr: "no quorum\n", ExitCode: 1}, nil
		}
		return dboutput.Output{Stdout: id.Cluster}, nil
	}
	all := []planner.Observation{
		clusterWith("a", false), clusterWith("b", false, true, true), clusterWith("c", true), clusterWith("d", true),
	}
	hook := profiles.Hook{Argv: []string{"query"}}

	stdout, err := c.QueryAny(t.Context(), planner.Input{Observed: all}, hook)
	assert.NilError(t, err)
	assert.Equal(t, stdout, "c")
	assert.DeepEqual(t, tried, []string{"b/db-1", "c/db-0"})

	_, err = c.QueryAny(t.Context(), planner.Input{Observed: all[:2]}, hook)
	assert.Error(t, err, "b/db-1: exit code 1: no quorum")
	_, err = c.QueryAny(t.Context(), planner.Input{Observed: all[:1]}, hook)
	assert.ErrorIs(t, err, ErrNoReadyPod)
}

func TestClientTimeoutReplacesTheHookTimeout(t *testing.T) {
	t.Parallel()
	for timeout, want := range map[time.Duration]time.Duration{0: 3 * time.Hour, time.Hour: time.Hour} {
		c := Client{Timeout: timeout, Exec: func(ctx context.Context, _ regions.ReplicaID, _ []string) (dboutput.Output, error) {
			deadline, _ := ctx.Deadline()
			assert.Equal(t, time.Until(deadline).Round(time.Hour), want)
			return dboutput.Output{}, errors.New("connection lost")
		}}
		hook := profiles.Hook{Argv: []string{"query"}, Timeout: "3h"}
		out, err := c.RunHook(t.Context(), Pod{}, hook)
		assert.Error(t, err, "connection lost")
		assert.Assert(t, !out.Succeeded(hook))
	}
}

func TestLastMessageSkipsHints(t *testing.T) {
	t.Parallel()
	assert.Equal(t, LastMessage("notice\npsql: error: connection refused\n\tIs the server running?\n"), "psql: error: connection refused")
	assert.Equal(t, LastMessage("  indented\n"), "indented")
}
