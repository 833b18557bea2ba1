package nameservers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	gosync "sync"
	"time"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const (
	recordEvery = 10 * time.Second
	// recordRetry applies while the targets of the seed DNS names are unknown.
	recordRetry = 2 * time.Second
)

// SeedsKnown returns an error if some clusters are unreachable and none of the others records the targets of the seed DNS names. A new
// cluster has no state ConfigMap, and computing the targets without one could select other replicas than before.
func SeedsKnown(observed []planner.Observation, missing error) error {
	if missing == nil {
		return nil
	}
	for _, o := range observed {
		if len(o.State.Record.Database.Slots) > 0 {
			return nil
		}
	}
	return fmt.Errorf("cannot determine the DNS records for the database's join addresses, because no reachable cluster lists their "+
		"target replicas in its state ConfigMap: %w", missing)
}

// RecordedSlots keeps a long-running server's seed DNS names pointed at the replicas that the state ConfigMaps record.
type RecordedSlots struct {
	topology *regions.Topology
	way      func(cluster string) Way
	server   *serve.Server
	now      func() time.Time
	log      *slog.Logger

	known chan struct{} // closed when the seed targets are known
	once  gosync.Once
	read  gosync.Map // cluster → the state that was last read
}

// NewRecordedSlots returns a tracker that has not read any state yet.
func NewRecordedSlots(
	t *regions.Topology, way func(string) Way, server *serve.Server, now func() time.Time, log *slog.Logger,
) *RecordedSlots {
	return &RecordedSlots{topology: t, way: way, server: server, now: now, log: log, known: make(chan struct{})}
}

// Known returns an error until the seed targets are known, and a channel that is closed when they are.
func (r *RecordedSlots) Known() (<-chan struct{}, error) {
	select {
	case <-r.known:
		return r.known, nil
	default:
		return r.known, errors.New("cannot determine the DNS records for the database's join addresses, because no cluster's state " +
			"ConfigMap has been read yet")
	}
}

// HasRead reports whether a cluster's state ConfigMap has been read.
func (r *RecordedSlots) HasRead(cluster string) bool {
	_, read := r.read.Load(cluster)
	return read
}

// Follow updates the seed targets until ctx is done. A failed read leaves them unchanged.
func (r *RecordedSlots) Follow(ctx context.Context) {
	var told serve.Told
	for ctx.Err() == nil {
		next := recordEvery
		err := r.look(ctx)
		if err != nil {
			next = recordRetry
		}
		if ctx.Err() == nil {
			r.tell(&told, err)
		}
		select {
		case <-time.After(next):
		case <-ctx.Done():
		}
	}
}

func (r *RecordedSlots) look(ctx context.Context) error {
	observed, missing := r.records(ctx)
	if err := SeedsKnown(observed, missing); err != nil {
		return err
	}
	if err := r.server.SetSlots(planner.Slots(planner.Input{Topology: r.topology, Observed: observed})); err != nil {
		return err
	}
	r.once.Do(func() { close(r.known) })
	return nil
}

// records reads the clusters in parallel, and returns the last known state of each with the errors of failed reads. It keeps an
// unreachable cluster's state, which may be newer than that of the others.
func (r *RecordedSlots) records(ctx context.Context) (observed []planner.Observation, missing error) {
	clusters := r.topology.OrderedClusters()
	errs := make([]error, len(clusters))
	var group gosync.WaitGroup
	for i, c := range clusters {
		group.Go(func() { errs[i] = r.readRecord(ctx, c) })
	}
	group.Wait()
	var unread unreadRecords
	for i, c := range clusters {
		if errs[i] != nil {
			unread = append(unread, unreadRecord{c.Name, errs[i]})
		}
		last, _ := r.read.Load(c.Name)
		if record, ok := last.(regions.Record); ok {
			observed = append(observed, planner.Observation{Cluster: c.Name, State: regions.ClusterState{Cluster: c.Name, Record: record}})
		}
	}
	if len(unread) > 0 {
		missing = unread
	}
	return observed, missing
}

func (r *RecordedSlots) readRecord(ctx context.Context, c regions.Cluster) error {
	cluster, _, err := r.way(c.Name)()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, silentTimeout)
	defer cancel()
	record, err := cluster.ReadRecord(ctx, c.Namespace, r.topology.Metadata.Name)
	if err != nil {
		return err
	}
	r.read.Store(c.Name, record)
	return nil
}
