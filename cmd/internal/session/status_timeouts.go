package session

import (
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// StatusTimeouts replaces the conservative timeouts of plans and runs for commands that only report a status.
type StatusTimeouts struct {
	// Fixed is the timeout of each API request and database command. If it is zero, quorate stops waiting for a cluster or replica that
	// is much slower than its peers. Without peers that respond, the usual timeouts apply.
	Fixed time.Duration
}

const (
	// stragglerMargin allows for one lost SYN, and keeps a status within 3 s of its usual duration.
	stragglerMargin = 2500 * time.Millisecond
	// replicaMargin is shorter than stragglerMargin, because a hung replica delays several consecutive commands.
	replicaMargin = 2 * time.Second
	// lateReplicaMargin replaces replicaMargin for the other commands of a replica in which one command has hung.
	lateReplicaMargin = 200 * time.Millisecond
	// stragglerCheckInterval is the resolution of these timeouts.
	stragglerCheckInterval = 50 * time.Millisecond
	// execRoundTrips is the cost of a command: TCP, TLS, the connection upgrade and the result.
	execRoundTrips = 4
)

// configureClients returns the options for clients whose requests a stragglerDetector can time. t may be nil.
func (t *StatusTimeouts) configureClients(options kube.Options) kube.Options {
	if t != nil {
		options.RequestTimeout, options.ConnectTimeout = t.Fixed, t.Fixed
		options.Transport = t
	}
	return options
}

// WrapTransport implements [kube.TransportWrapper].
func (*StatusTimeouts) WrapTransport(next http.RoundTripper) http.RoundTripper {
	return timedTransport{next}
}

// newDetector returns nil if t is nil.
func (t *StatusTimeouts) newDetector() *stragglerDetector {
	if t == nil {
		return nil
	}
	d := &stragglerDetector{fixed: t.Fixed}
	d.reset()
	return d
}

// stragglerDetector compares the response times of clusters and replicas during one status, and stops waiting for those that lag behind
// their peers. A nil detector never intervenes.
type stragglerDetector struct {
	fixed time.Duration
	// awaitsStarted exempts the commands that have started from the comparison with their peers.
	awaitsStarted bool

	mu sync.Mutex
	// readClusters has the timings of the clusters that were read completely.
	readClusters map[string]*requestTimer
	commands     map[string]*commandTimings // by timing group and commandKey
	// lateClusters and lateReplicas have timed out once, and do not get the full margin again.
	lateClusters map[string]error
	lateReplicas map[regions.ReplicaID]lateReplicaError
}

// reset discards all timings and verdicts, for the next refresh of a status.
func (d *stragglerDetector) reset() {
	if d == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.readClusters, d.commands = map[string]*requestTimer{}, map[string]*commandTimings{}
	d.lateClusters, d.lateReplicas = map[string]error{}, map[regions.ReplicaID]lateReplicaError{}
}

// queryTimeout returns the timeout for a database command whose usual timeout is given. A fixed timeout is enforced by exec, which can
// tell a hung replica from a failed connection, so the returned one is longer.
func (d *stragglerDetector) queryTimeout(usual time.Duration) time.Duration {
	if d == nil || d.fixed == 0 {
		return usual
	}
	return d.fixed + time.Second
}

// tombstoneWait returns how long to wait for a tombstoned cluster.
func (d *stragglerDetector) tombstoneWait() time.Duration {
	if d == nil || d.fixed == 0 {
		return tombstoneTimeout
	}
	return d.fixed
}

// forTombstonedCluster returns a detector that only enforces a fixed timeout, or nil. The replicas of such a cluster have no peers.
func (d *stragglerDetector) forTombstonedCluster() *stragglerDetector {
	if d == nil || d.fixed == 0 {
		return nil
	}
	return (&StatusTimeouts{Fixed: d.fixed}).newDetector()
}

// forDiagnosis returns a detector with awaitsStarted and without verdicts, or nil.
func (d *stragglerDetector) forDiagnosis() *stragglerDetector {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	out := (&StatusTimeouts{Fixed: d.fixed}).newDetector()
	out.awaitsStarted, out.readClusters = d.fixed == 0, maps.Clone(d.readClusters)
	return out
}

// readCluster calls read, and cancels it if the cluster sends nothing for stragglerMargin longer than any cluster that was read
// completely. The time that a credential plugin takes does not count.
func (d *stragglerDetector) readCluster(ctx context.Context, cluster string, read func(context.Context) error) error {
	if d == nil || d.fixed > 0 {
		return read(ctx)
	}
	timer := &requestTimer{}
	err := runUnlessLate(timer.attachTo(ctx), read, func() error { return d.checkCluster(cluster, timer) })
	if err == nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.readClusters[cluster] = timer
	}
	return err
}

// lateClusterError has no duration in its message, because `status --watch` prints every change.
type lateClusterError struct{}

func (lateClusterError) Error() string {
	return "timed out: the API server did not respond, although other clusters did. To wait longer, pass --timeout"
}

func (d *stragglerDetector) checkCluster(cluster string, timer *requestTimer) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	var slowest time.Duration
	for _, peer := range d.readClusters {
		slowest = max(slowest, peer.snapshot().longestWait)
	}
	if since := timer.snapshot().waitingSince; len(d.readClusters) > 0 && !since.IsZero() && time.Since(since) >= slowest+stragglerMargin {
		d.lateClusters[cluster] = lateClusterError{}
	}
	return d.lateClusters[cluster]
}

// commandTimings describes the executions of one command in all replicas.
type commandTimings struct {
	running, succeeded int
	slowest            time.Duration // of those that succeeded
}

// commandKey identifies a command regardless of the replica whose host name it contains.
func commandKey(id regions.ReplicaID, argv []string) string {
	return strings.NewReplacer(id.Pod()+"."+id.Cluster, "", id.Pod(), "").Replace(strings.Join(argv, "\x00"))
}

// lateReplicaError is the verdict on a replica that lags behind its peers.
type lateReplicaError struct {
	commandStarted bool // otherwise the API server or the kubelet did not respond
	// nextLimit is the time limit of the replica's other commands. A member without a leader blocks reads, but still reports its status.
	nextLimit time.Duration
}

func (lateReplicaError) Error() string { return "timed out. To wait longer, pass --timeout" }

// exec calls run, and abandons it once any command in the replica takes replicaMargin longer than in at least half of the replicas. key
// identifies the command.
//
// A command that started and hangs is returned as a failed command, as if the database client's own timeout had expired. An error would
// mean that nothing is known about the replica, and a status would then trust the readiness of its pod.
func (d *stragglerDetector) exec(ctx context.Context, id regions.ReplicaID, key string,
	run func(context.Context) (dboutput.Output, error),
) (dboutput.Output, error) {
	if d == nil {
		return run(ctx)
	}
	timer, start, peers := &requestTimer{}, time.Now(), d.startCommand(key)
	result := make(chan dboutput.Output, 1)
	err := runUnlessLate(timer.attachTo(ctx), func(ctx context.Context) error {
		out, err := run(ctx)
		result <- out
		return err
	}, func() error { return d.checkReplica(id, peers, time.Since(start), timer) })
	late, isLate := errors.AsType[lateReplicaError](err)
	var out dboutput.Output
	switch {
	case !isLate:
		out = <-result
	case late.commandStarted:
		out, err = dboutput.Output{ExitCode: -1, Stderr: late.Error()}, nil
	}
	d.finishCommand(peers, time.Since(start), err == nil && out.ExitCode == 0)
	return out, err
}

func (d *stragglerDetector) startCommand(key string) *commandTimings {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.commands[key] == nil {
		d.commands[key] = &commandTimings{}
	}
	d.commands[key].running++
	return d.commands[key]
}

func (d *stragglerDetector) finishCommand(timings *commandTimings, took time.Duration, succeeded bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if timings.running--; succeeded {
		timings.succeeded, timings.slowest = timings.succeeded+1, max(timings.slowest, took)
	}
}

func (d *stragglerDetector) checkReplica(id regions.ReplicaID, peers *commandTimings, elapsed time.Duration, timer *requestTimer) error {
	if d.awaitsStarted && timer.snapshot().upgraded {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if verdict, known := d.lateReplicas[id]; known {
		if elapsed < verdict.nextLimit {
			return nil
		}
		return verdict
	}
	limit := d.fixed
	if limit == 0 && peers.succeeded >= peers.running {
		limit = peers.slowest + replicaMargin
		if cluster := d.readClusters[id.Cluster]; cluster != nil { // it may be more distant than those of the peers
			limit += execRoundTrips * cluster.snapshot().fastestResponse
		}
	}
	if limit == 0 || elapsed < limit {
		return nil
	}
	verdict := lateReplicaError{commandStarted: timer.snapshot().upgraded}
	if verdict.commandStarted && d.fixed == 0 {
		verdict.nextLimit = limit - replicaMargin + lateReplicaMargin
	}
	d.lateReplicas[id] = verdict
	return verdict
}

// runUnlessLate returns the result of run, or the first error of check. In that case it cancels run without waiting for it, because a
// connection upgrade ignores cancellation.
func runUnlessLate(ctx context.Context, run func(context.Context) error, check func() error) error {
	if err := check(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- run(ctx) }()
	ticker := time.NewTicker(stragglerCheckInterval)
	defer ticker.Stop()
	for {
		select {
		case err := <-done:
			return err
		case <-ticker.C:
			if err := check(); err != nil {
				return err
			}
		}
	}
}

// requestTimer measures how long the requests of one context wait for their API server.
type requestTimer struct {
	mu       sync.Mutex
	inFlight int
	timings  requestTimings
}

type requestTimings struct {
	// waitingSince is when the server last made progress. It is zero if no request is waiting.
	waitingSince    time.Time
	longestWait     time.Duration // between two signs of progress
	fastestResponse time.Duration // an upper bound of the round-trip time
	upgraded        bool          // a command or a port-forward was started
}

type requestTimerKey struct{}

func (t *requestTimer) attachTo(ctx context.Context) context.Context {
	return context.WithValue(ctx, requestTimerKey{}, t)
}

func (t *requestTimer) snapshot() requestTimings {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.timings
}

func (t *requestTimer) startRequest() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.inFlight++; t.timings.waitingSince.IsZero() {
		t.timings.waitingSince = time.Now()
	}
}

// recordProgress restarts the wait after a step of a handshake that had no error.
func (t *requestTimer) recordProgress(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if since := t.timings.waitingSince; err == nil && !since.IsZero() {
		t.timings.longestWait, t.timings.waitingSince = max(t.timings.longestWait, time.Since(since)), time.Now()
	}
}

// finishRequest keeps the wait running after an error, because client-go retries a connection that was reset.
func (t *requestTimer) finishRequest(took time.Duration, response *http.Response, err error) {
	t.recordProgress(err)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.inFlight--; err != nil {
		return
	}
	if t.inFlight == 0 {
		t.timings.waitingSince = time.Time{}
	}
	if t.timings.fastestResponse == 0 || took < t.timings.fastestResponse {
		t.timings.fastestResponse = took
	}
	t.timings.upgraded = t.timings.upgraded || response.StatusCode == http.StatusSwitchingProtocols
}

// timedTransport reports each request to the requestTimer of its context, if there is one.
type timedTransport struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t timedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	timer, timed := request.Context().Value(requestTimerKey{}).(*requestTimer)
	if !timed {
		return t.next.RoundTrip(request)
	}
	start := time.Now()
	timer.startRequest()
	response, err := t.next.RoundTrip(request.WithContext(httptrace.WithClientTrace(request.Context(), &httptrace.ClientTrace{
		ConnectDone:      func(_, _ string, err error) { timer.recordProgress(err) },
		TLSHandshakeDone: func(_ tls.ConnectionState, err error) { timer.recordProgress(err) },
	})))
	timer.finishRequest(time.Since(start), response, err)
	return response, err
}

// WrappedRoundTripper lets client-go find the underlying transport.
func (t timedTransport) WrappedRoundTripper() http.RoundTripper { return t.next }
