package session

import (
	"context"
	"time"

	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// database returns the client for queries outside a run.
func (w *Clusters) database() dbclient.Client { return w.databaseWithTimingGroup("") }

// databaseWithTimingGroup returns a client whose response times are compared only with those of clients in the same group.
func (w *Clusters) databaseWithTimingGroup(group string) dbclient.Client {
	return w.newDatabaseClient(w.stragglers, group, dbQueryTimeout)
}

// diagnosisTimeout leaves a command the time to find out that the database's volume or server is stalled.
const diagnosisTimeout = 15 * time.Second

// patientDatabase returns a client that waits for every command that has started, even in a replica where another has hung.
func (w *Clusters) patientDatabase() dbclient.Client {
	return w.newDatabaseClient(w.stragglers.forDiagnosis(), "", diagnosisTimeout)
}

func (w *Clusters) newDatabaseClient(stragglers *stragglerDetector, group string, timeout time.Duration) dbclient.Client {
	return dbclient.Client{
		Topology: w.Topology, Port: w.Profile.SeedPort, Timeout: stragglers.queryTimeout(timeout), Forbidden: isForbidden,
		Schedule: w.queryLimiter.scheduler(),
		Exec: func(ctx context.Context, id regions.ReplicaID, argv []string) (dboutput.Output, error) {
			return stragglers.exec(ctx, id, group+commandKey(id, argv), func(ctx context.Context) (dboutput.Output, error) {
				result, err := PodsPort{w}.Exec(ctx, id, argv)
				return result.Output(), err
			})
		},
		OnError: func(ctx context.Context, query, cluster string, err error) {
			w.Log.DebugContext(ctx, "could not query the database's "+query, "cluster", cluster, "err", err)
		},
	}
}
