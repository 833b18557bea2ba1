package dnsservers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	gosync "sync"
	"time"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const (
	statePollInterval = 10 * time.Second
	// stateRetryInterval applies while the targets of the seed DNS names are unknown.
	stateRetryInterval = 2 * time.Second
)

// CheckSeedsKnown returns an error if some clusters are unreachable and none of the others records the targets of the seed DNS names. A new
// cluster has no state ConfigMap, and computing the targets without one could select other replicas than before.
func CheckSeedsKnown(observed []planner.Observation, missing error) error {
	if missing == nil {
		return nil
	}
	for _, o := range observed {
		if len(o.State.Stored.Database.Slots) > 0 {
			return nil
		}
	}
	return fmt.Errorf("cannot determine the DNS records for the database's join addresses, because no reachable cluster lists their "+
		"target replicas in its state ConfigMap: %w", missing)
}

// SeedTracker keeps a long-running server's seed DNS names pointed at the replicas that the state ConfigMaps record.
type SeedTracker struct {
	topology     *regions.Topology
	connectorFor func(cluster string) ClusterConnector
	server       *serve.Server
	now          func() time.Time
	log          *slog.Logger

	known     chan struct{} // closed when the seed targets are known
	once      gosync.Once
	lastState gosync.Map // cluster → the state that was last read
}

// NewSeedTracker returns a tracker that has not read any state yet.
func NewSeedTracker(
	t *regions.Topology, connectorFor func(string) ClusterConnector, server *serve.Server, now func() time.Time, log *slog.Logger,
) *SeedTracker {
	return &SeedTracker{topology: t, connectorFor: connectorFor, server: server, now: now, log: log, known: make(chan struct{})}
}

// CheckKnown returns an error until the seed targets are known, and a channel that is closed when they are.
func (r *SeedTracker) CheckKnown() (<-chan struct{}, error) {
	select {
	case <-r.known:
		return r.known, nil
	default:
		return r.known, errors.New("cannot determine the DNS records for the database's join addresses, because no cluster's state " +
			"ConfigMap has been read yet")
	}
}

// HasReadState reports whether a cluster's state ConfigMap has been read.
func (r *SeedTracker) HasReadState(cluster string) bool {
	_, read := r.lastState.Load(cluster)
	return read
}

// PollStateConfigMaps updates the seed targets until ctx is done. A failed read leaves them unchanged.
func (r *SeedTracker) PollStateConfigMaps(ctx context.Context) {
	var throttle serve.FailureLogThrottle
	for ctx.Err() == nil {
		next := statePollInterval
		err := r.refreshSeeds(ctx)
		if err != nil {
			next = stateRetryInterval
		}
		if ctx.Err() == nil {
			r.logRefreshResult(&throttle, err)
		}
		timers.Sleep(ctx, next)
	}
}

func (r *SeedTracker) refreshSeeds(ctx context.Context) error {
	observed, missing := r.readAllStateConfigMaps(ctx)
	if err := CheckSeedsKnown(observed, missing); err != nil {
		return err
	}
	if err := r.server.SetSeeds(planner.SeedReplicas(planner.Input{Topology: r.topology, Observed: observed})); err != nil {
		return err
	}
	r.once.Do(func() { close(r.known) })
	return nil
}

// readAllStateConfigMaps reads the clusters in parallel, and returns the last known state of each with the errors of failed reads. It
// keeps an unreachable cluster's state, which may be newer than that of the others.
func (r *SeedTracker) readAllStateConfigMaps(ctx context.Context) (observed []planner.Observation, missing error) {
	clusters := r.topology.OrderedClusters()
	errs := make([]error, len(clusters))
	var group gosync.WaitGroup
	for i, c := range clusters {
		group.Go(func() { errs[i] = r.readStateConfigMap(ctx, c) })
	}
	group.Wait()
	var unread stateReadErrors
	for i, c := range clusters {
		if errs[i] != nil {
			unread = append(unread, stateReadFailure{c.Name, errs[i]})
		}
		last, _ := r.lastState.Load(c.Name)
		if record, ok := last.(regions.StateConfigMap); ok {
			observed = append(observed, planner.Observation{Cluster: c.Name, State: regions.ClusterState{Cluster: c.Name, Stored: record}})
		}
	}
	if len(unread) > 0 {
		missing = unread
	}
	return observed, missing
}

func (r *SeedTracker) readStateConfigMap(ctx context.Context, c regions.Cluster) error {
	cluster, _, err := r.connectorFor(c.Name)()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, apiServerTimeout)
	defer cancel()
	record, err := cluster.ReadState(ctx, c.Namespace, r.topology.Metadata.Name)
	if err != nil {
		return err
	}
	r.lastState.Store(c.Name, record)
	return nil
}
