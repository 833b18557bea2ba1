package dbclient

import (
	"context"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dbimport"
	"quorate.dev/quorate/regions"
)

// UnfinishedImports returns the databases whose import is not done. The command fails in every member but the leader.
func (c Client) UnfinishedImports(ctx context.Context, spec *profiles.Import, states []regions.ClusterState) ([]string, error) {
	reports, err := queryRunning(ctx, c, states, dbimport.Request{}.Hook(spec, dbimport.Status),
		func(_ regions.ReplicaID, stdout string) (dbimport.Report, error) { return dbimport.ParseReport(stdout) })
	if len(reports) == 0 {
		return nil, err
	}
	var unfinished []string
	for _, i := range lists.FlatMap(reports, func(r dbimport.Report) []dbimport.Import { return r.Imports }) {
		if i.State != dbimport.Done {
			unfinished = append(unfinished, i.Database)
		}
	}
	return lists.SortedUnique(unfinished), nil
}
