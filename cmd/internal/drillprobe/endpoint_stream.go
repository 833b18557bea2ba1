package drillprobe

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync"
	"time"

	"quorate.dev/quorate/cmd/internal/extcommand"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/planner/drill"
)

// EndpointProbe runs a profile's endpoints.probe in one replica, which connects through the Service of its cluster.
type EndpointProbe struct {
	// Name and From are as in Probe.
	Name, From string
	// Attach runs the command, and returns its exit code.
	Attach func(ctx context.Context, in io.Reader, out, errOut io.Writer) (int, error)
	// ProbesDeletedPod is set if the drill deletes the replica's pod. The time without it then counts as downtime.
	ProbesDeletedPod bool
}

// ErrNoProbe means that the replica's scripts are older than the probe.
var ErrNoProbe = errors.New("the replica's scripts have no endpoint probe")

const (
	heartbeatInterval = time.Second
	// clockWindow is the time for which one estimate of the pod's clock is used, so that drift stays negligible.
	clockWindow = 5 * time.Minute
)

// CheckInstalled starts the probe without input, so that it exits at once. It returns ErrNoProbe, or nil.
func (p EndpointProbe) CheckInstalled(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, endpoints.ProbeIdleTime)
	defer cancel()
	if code, err := p.Attach(ctx, nil, io.Discard, io.Discard); err == nil && code == exitCodeCommandNotFound {
		return ErrNoProbe
	}
	return nil // any other failure must not select a weaker probe
}

// AwaitSuccess probes until an attempt succeeds. Otherwise it returns the last failure.
func (p EndpointProbe) AwaitSuccess(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	succeeded, failure := false, ""
	report := p.Run(ctx, func(problem string) {
		if succeeded, failure = succeeded || problem == "", problem; succeeded {
			cancel()
		}
	})
	if succeeded {
		return nil
	}
	return errors.New(cmp.Or(failure, report.Error, "it reported no result"))
}

// Run probes until ctx is done, and starts the command again whenever it exits. It calls onAttempt with each attempt's failure, or "".
func (p EndpointProbe) Run(ctx context.Context, onAttempt func(failure string)) drill.ProbeReport {
	report, from := drill.ProbeReport{Probe: p.Name, From: p.From, Interval: endpoints.ProbeInterval}, time.Now()
	stopped := make(chan time.Time, 1)
	context.AfterFunc(ctx, func() { stopped <- time.Now() })
	var all []attempt
	for ctx.Err() == nil {
		attempts, err := p.stream(ctx, onAttempt)
		if all = append(all, attempts...); ctx.Err() != nil {
			break
		}
		if report.Error = texts.SafeLine(err.Error()); p.ProbesDeletedPod {
			all = append(all, attempt{time.Now(), time.Now(), time.Now(), report.Error})
		}
		timers.Sleep(ctx, endpoints.ProbeInterval)
	}
	return summariseAttempts(report, all, from, <-stopped)
}

// probeLine is a line of the command's output: the echo of a heartbeat, or an attempt. Times are seconds on the pod's monotonic clock.
type probeLine struct {
	Echo                     string
	At, Started, Sent, Ended float64
	Error                    string
}

// stream runs the command once, and returns why it exited. When ctx is done, it lets the attempts in flight finish.
func (p EndpointProbe) stream(ctx context.Context, onAttempt func(string)) ([]attempt, error) {
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	silence := time.AfterFunc(endpoints.ProbeIdleTime, cancel)
	defer silence.Stop()
	in, heartbeats := io.Pipe()
	output, out := io.Pipe()
	clock := podClock{began: time.Now(), best: map[int]clockEstimate{}}
	var group sync.WaitGroup
	var lines []probeLine
	group.Go(func() { clock.sendHeartbeats(ctx, running, heartbeats) })
	group.Go(func() {
		for scanner := bufio.NewScanner(output); scanner.Scan(); {
			var line probeLine
			if silence.Reset(endpoints.ProbeIdleTime); json.Unmarshal(scanner.Bytes(), &line) != nil {
				continue
			}
			if line.Echo != "" {
				clock.addEcho(line)
			} else if line.Ended > 0 && len(clock.best) > 0 {
				line.Error = texts.SafeLine(line.Error)
				lines = append(lines, line)
				onAttempt(line.Error)
			}
		}
		_ = output.Close() // after an overlong line, the command must not block
	})
	var stderr extcommand.OutputTail
	errOutput, errOut := io.Pipe() // a cancelled exec may still write
	group.Go(func() { _, _ = io.Copy(&stderr, errOutput) })
	code, err := p.Attach(running, in, out, errOut)
	cancel()
	_, _, _ = in.Close(), out.Close(), errOut.Close()
	group.Wait()
	attempts := make([]attempt, len(lines))
	for i, l := range lines {
		origin := clock.originAt(l.Started)
		attempts[i] = attempt{origin.Add(seconds(l.Started)), origin.Add(seconds(l.Sent)), origin.Add(seconds(l.Ended)), l.Error}
	}
	return attempts, cmp.Or(err, fmt.Errorf("the probe exited with code %d%s", code, stderr.ErrorSuffix()))
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// podClock converts the pod's times to this machine's, to within half the shortest round trip.
type podClock struct {
	began time.Time
	best  map[int]clockEstimate // by clockWindow
}

type clockEstimate struct {
	origin    time.Time // when the pod's clock was zero
	roundTrip time.Duration
}

// sendHeartbeats sends the time, which keeps the command running, until either context is done.
func (c podClock) sendHeartbeats(ctx, running context.Context, to io.WriteCloser) {
	defer func() { _ = to.Close() }()
	for {
		if _, err := fmt.Fprintln(to, int64(time.Since(c.began))); err != nil {
			return
		}
		select {
		case <-time.After(heartbeatInterval):
		case <-running.Done():
			return
		case <-ctx.Done():
			_, _ = fmt.Fprintln(to, "stop") // not every API server passes on the end of the input
			return
		}
	}
}

func (c podClock) addEcho(line probeLine) {
	sent, err := strconv.ParseInt(line.Echo, 10, 64)
	roundTrip, window := time.Since(c.began)-time.Duration(sent), int(seconds(line.At)/clockWindow)
	if known, found := c.best[window]; err == nil && (!found || roundTrip < known.roundTrip) {
		c.best[window] = clockEstimate{c.began.Add(time.Duration(sent) + roundTrip/2 - seconds(line.At)), roundTrip}
	}
}

// originAt also uses the adjacent windows, because the first and the last may have only a slow echo.
func (c podClock) originAt(at float64) time.Time {
	var best clockEstimate
	for window := int(seconds(at)/clockWindow) - 1; window <= int(seconds(at)/clockWindow)+1; window++ {
		if e, found := c.best[window]; found && (best.origin.IsZero() || e.roundTrip < best.roundTrip) {
			best = e
		}
	}
	return best.origin
}
