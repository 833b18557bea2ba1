package sync

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	gosync "sync"
	"time"

	"quorate.dev/quorate/dns"
)

// Source provides the desired records.
type Source interface {
	// DesiredRecords returns the desired records, treating the given clusters as unread, and a channel that is closed when they change. An
	// error means that required data has not been read yet, and nothing may be written.
	DesiredRecords(unreachable []string) (dns.DesiredZone, <-chan struct{}, error)
	// UnreachableClusters probes every cluster, and returns those that are unreachable or whose watch is stale, since a watch can hang
	// without an error. For all other clusters, DesiredRecords is current afterwards.
	UnreachableClusters(ctx context.Context) []string
}

// Elector elects one of several processes as the writer.
type Elector interface {
	// Lead calls lead whenever this process is the leader, until ctx is done. The context passed to lead is cancelled when leadership is
	// lost.
	Lead(ctx context.Context, lead func(context.Context)) error
}

// Defaults for the durations in Config.
const (
	// DefaultDebounce is how long changes are batched after the first one.
	DefaultDebounce = 50 * time.Millisecond
	// DefaultRecheck is how often an unchanged zone is re-read.
	DefaultRecheck = 5 * time.Minute
	// DefaultBackoff and DefaultBackoffCap bound the exponential backoff after a failure.
	DefaultBackoff    = 500 * time.Millisecond
	DefaultBackoffCap = 30 * time.Second
	// DefaultConflictDelay is the wait after a conflict, which may come from a writer with newer data.
	DefaultConflictDelay = 250 * time.Millisecond
	// DefaultClusterPollInterval is how often unread clusters are checked again.
	DefaultClusterPollInterval = 2 * time.Second
	// DefaultAttemptTimeout bounds one pass of reading and writing a server's zones.
	DefaultAttemptTimeout = time.Minute
)

// Config configures a Writer. The defaults of Settle, Patience and Attempt are DefaultConflictDelay, DefaultClusterPollInterval and
// DefaultAttemptTimeout.
type Config struct {
	Source  Source
	Targets []Target
	Elector Elector // if nil, this process always writes
	Options dns.Options
	Now     func() time.Time
	Random  func() float64 // in [0, 1)
	Log     *slog.Logger   // nil disables logging

	Debounce, Recheck, Backoff, BackoffCap, Settle, Patience, Attempt time.Duration // 0 selects the default
}

// Writer keeps DNS zones in sync with the desired records. Call New, then Run.
type Writer struct {
	c       Config
	workers []*serverWorker

	mu                  gosync.Mutex
	leading             bool
	sourceErr           error // why Source is not ready, or nil
	lastLoggedSourceErr string
}

// New validates the configuration and returns a Writer. It does no I/O.
func New(c Config) (*Writer, error) {
	if c.Source == nil || len(c.Targets) == 0 || c.Now == nil || c.Random == nil {
		return nil, errors.New("a DNS writer requires a source of DNS records, a target server, a clock and a random number generator")
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	for value, fallback := range map[*time.Duration]time.Duration{
		&c.Debounce: DefaultDebounce, &c.Recheck: DefaultRecheck, &c.Backoff: DefaultBackoff,
		&c.BackoffCap: DefaultBackoffCap, &c.Settle: DefaultConflictDelay, &c.Patience: DefaultClusterPollInterval,
		&c.Attempt: DefaultAttemptTimeout,
	} {
		if *value <= 0 {
			*value = fallback
		}
	}
	w := &Writer{c: c}
	for _, t := range c.Targets {
		if t.Provider == nil || t.Server == "" || strings.Trim(t.Zone, ".") == "" {
			return nil, fmt.Errorf("DNS server %q, zone %q: a target requires a server, a zone and a provider", t.Server, t.Zone)
		}
		w.workers = append(w.workers, newServerWorker(w, t))
	}
	return w, nil
}

// Run writes whenever this process is the leader, until ctx is done. Servers are synced independently, so one that is down blocks no
// other.
func (w *Writer) Run(ctx context.Context) error {
	if w.c.Elector == nil {
		w.runWorkers(ctx)
		return nil
	}
	return w.c.Elector.Lead(ctx, w.runWorkers)
}

func (w *Writer) runWorkers(ctx context.Context) {
	w.setLeading(true)
	defer w.setLeading(false)
	var group gosync.WaitGroup
	for _, k := range w.workers {
		group.Go(func() { k.run(ctx) })
	}
	group.Wait()
}

func (w *Writer) setLeading(leading bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.c.Elector != nil && w.leading != leading {
		w.c.Log.Info(map[bool]string{true: "this process is now the active DNS writer", false: "this process is no longer the active " +
			"DNS writer"}[leading])
	}
	w.leading = leading
}

func (w *Writer) setSourceError(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.sourceErr = err; err == nil {
		w.lastLoggedSourceErr = ""
	}
}

// warnSourceNotReady logs, once per distinct error, that nothing can be written yet.
func (w *Writer) warnSourceNotReady(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.lastLoggedSourceErr != err.Error() {
		w.lastLoggedSourceErr = err.Error()
		w.c.Log.Warn("no DNS records have been published yet", "error", err)
	}
}

// ZoneStatus is the sync status of one zone.
type ZoneStatus struct {
	Server, Zone string
	LastRead     time.Time // zero if never
	LastWritten  time.Time // zero if nothing was written yet
	LastRight    time.Time // when the zone was last in sync, ignoring obstacles; zero if never
	Serial       uint32    // at LastRead
	Unread       string    // what could not be read
	Changed      uint64    // record sets written
	Conflicts    uint64    // names that another writer changed concurrently
	Drift        uint64    // external edits of our names, each counted when first seen
	Failures     uint64    // failed reads and writes
	Obstacles    int       // names that currently cannot be published
	Withheld     int       // names currently kept because of the deletion limit
	Err          error     // why the zone is out of sync, or nil
}

// Status is the status of a Writer.
type Status struct {
	Leading bool
	Waiting error // why nothing can be written yet, or nil
	Zones   []ZoneStatus
}

// Status returns the current status, with zones in the order of the targets.
func (w *Writer) Status() Status {
	w.mu.Lock()
	out := Status{Leading: w.leading, Waiting: w.sourceErr}
	w.mu.Unlock()
	for _, k := range w.workers {
		out.Zones = append(out.Zones, k.zoneStatuses()...)
	}
	return out
}

// OutOfSyncServers returns the servers whose zones do not have the desired records yet, in the order of the targets.
func (w *Writer) OutOfSyncServers() []string {
	var out []string
	for _, k := range w.workers {
		if !k.isInSync() {
			out = append(out, k.target.Server)
		}
	}
	return out
}
