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
	// recordEvery is how often the clusters' records are read again.
	recordEvery = 10 * time.Second
	// recordRetry is how soon they are read again while they do not tell which replicas the seed names belong to.
	recordRetry = 2 * time.Second
)

// SeedsKnown returns why it is not known which replicas the seed names belong to: clusters are missing, and none of those
// observed has them on record. A new cluster has no record, and without one other replicas may be chosen than the database
// was told.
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

// RecordedSlots keeps the seed names of a long-running server at the replicas that the clusters have on record.
type RecordedSlots struct {
	topology *regions.Topology
	way      func(cluster string) Way
	server   *serve.Server
	now      func() time.Time
	log      *slog.Logger

	known chan struct{} // closed once it is known which replicas these are
	once  gosync.Once
	read  gosync.Map // by cluster, the record that was last read, whatever is in it
}

// NewRecordedSlots reads nothing yet. way returns the way into each cluster.
func NewRecordedSlots(
	t *regions.Topology, way func(string) Way, server *serve.Server, now func() time.Time, log *slog.Logger,
) *RecordedSlots {
	return &RecordedSlots{topology: t, way: way, server: server, now: now, log: log, known: make(chan struct{})}
}

// Known returns an error as long as the replicas are not known; the channel is closed once they are.
func (r *RecordedSlots) Known() (<-chan struct{}, error) {
	select {
	case <-r.known:
		return r.known, nil
	default:
		return r.known, errors.New("cannot determine the DNS records for the database's join addresses, because no cluster's state " +
			"ConfigMap has been read yet")
	}
}

// HasRead tells whether a cluster's record was read.
func (r *RecordedSlots) HasRead(cluster string) bool {
	_, read := r.read.Load(cluster)
	return read
}

// Follow reads the records again and again, until ctx is done. What cannot be read changes nothing.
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

// records returns the records last read, and why some cannot be read now: a silent cluster may have a newer one than the
// others. All are asked at once, so that one that hangs does not delay the others.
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
