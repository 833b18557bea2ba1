package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/planner/rollout"
)

// The waits that the benchmark's topology configures.
const (
	soak         = 3 * time.Second
	gateInterval = 3 * time.Second
)

// rolloutTime compares an update of nine replicas with its critical path. Replicas restart one at a time, so that path is the sum of the
// soak periods, the health check intervals and each pod's time from the acknowledged write to Ready, as observed by an independent watch.
func rolloutTime(ctx context.Context, b *bench) ([]row, error) {
	if err := b.up(ctx); err != nil {
		return nil, err
	}
	// Disable the simulated re-replication delay, which cannot be observed from outside.
	if _, err := b.exec(ctx, b.sandbox, "db", "set", "--name", b.name, "--under-replicated-for", "0s"); err != nil {
		return nil, err
	}
	pace := fmt.Sprintf(", soak: %s, canary: {replicas: 1, soak: %s}, gateInterval: %s", soak, soak, gateInterval)
	if _, _, err := b.turn(ctx, "v25.4.0", pace); err != nil {
		return nil, err
	}
	watching, stop := context.WithCancel(ctx)
	seen, err := b.watchPods(watching, "turn")
	if err != nil {
		stop()
		return nil, err
	}
	events, entries, err := b.turn(ctx, "v25.4.1", pace)
	stop()
	seen.ended.Wait()
	if err != nil {
		return nil, err
	}
	wall, path, err := criticalPath(events, entries, seen.ready)
	if err != nil {
		return nil, err
	}
	return []row{{
		what: "rollout of 9 replicas, 3 s soak and health check interval", ours: seconds(wall),
		against: "critical path: " + seconds(path), ratio: fmt.Sprintf("%.3f", wall.Seconds()/path.Seconds()), aim: "≤ 1.05",
	}}, nil
}

// turn applies the deployment with an image tag, and returns the run's events and journal.
func (b *bench) turn(ctx context.Context, image, pace string) ([]rollout.Event, []journal.Entry, error) {
	file, err := b.write("turn.yaml", three("turn", image, pace).topology())
	if err != nil {
		return nil, nil, err
	}
	f, err := b.exec(ctx, b.quorate, "apply", "-f", file, "--auto-approve", "--output", "json")
	if err != nil {
		return nil, nil, err
	}
	var events []rollout.Event
	for line := range strings.Lines(f.stdout) {
		var e rollout.Event
		if err := json.Unmarshal([]byte(line), &e); err != nil || e.Time.IsZero() {
			continue // the line with the plan
		}
		events = append(events, e)
	}
	runs, err := filepath.Glob(filepath.Join(b.dir, "state", "quorate", "turn", "*.jsonl"))
	if err != nil || len(runs) == 0 {
		return nil, nil, fmt.Errorf("cannot find the journal of the run: %w", err)
	}
	last, err := os.Open(slices.Max(runs))
	if err != nil {
		return nil, nil, err
	}
	entries, err := journal.Replay(last)
	return events, entries, joined(err, last.Close())
}

func joined(a, b error) error {
	if a != nil {
		return a
	}
	return b
}

// criticalPath returns a run's duration, and the sum of its unavoidable waits. ready returns the first time after the given one at which
// the pod cluster/name became ready.
func criticalPath(
	events []rollout.Event, entries []journal.Entry, ready func(replica string, after time.Time) (time.Time, bool),
) (wall, path time.Duration, err error) {
	wrote := map[string]journal.Entry{}
	for _, e := range entries {
		if e.Event == journal.StepWrote {
			wrote[e.Step] = e
		}
	}
	for _, e := range events {
		switch {
		case e.Type == rollout.EventRunEnd:
			wall = e.Elapsed
		case e.Type != rollout.EventStepDone:
		case e.Kind == "soak":
			path += soak
		case e.Kind == "probe":
			path += gateInterval
		case e.Kind == "partition" && strings.Contains(e.Step, "/partition/"):
			replica := e.Cluster + "/" + e.Step[strings.LastIndexByte(e.Step, '/')+1:]
			begun := wrote[e.Step].Time
			up, known := ready(replica, begun)
			if begun.IsZero() || !known || up.After(e.Time) {
				return 0, 0, fmt.Errorf("pod %s was not observed to become ready during its update step", replica)
			}
			path += up.Sub(begun)
		}
	}
	if wall == 0 || path == 0 {
		return 0, 0, fmt.Errorf("cannot compute the critical path from the %d events of the run", len(events))
	}
	return wall, path, nil
}

// podWatch records when pods become ready, using kubectl watches.
type podWatch struct {
	mu    sync.Mutex
	times map[string][]time.Time // cluster/pod → each transition to Ready
	ended sync.WaitGroup
}

// watchPods watches a namespace in every cluster until ctx is done.
func (b *bench) watchPods(ctx context.Context, namespace string) (*podWatch, error) {
	w := &podWatch{times: map[string][]time.Time{}}
	const columns = `{.metadata.name} {.metadata.uid} {.metadata.deletionTimestamp}/{.status.conditions[?(@.type=="Ready")].status}{"\n"}`
	for _, c := range clusters {
		cmd := exec.CommandContext(ctx, b.kubectl, "--kubeconfig", b.kubeconfig, "--context", c.name, "-n", namespace, "get", "pods",
			"--watch", "-o", "jsonpath="+columns)
		out, err := cmd.StdoutPipe()
		if err != nil {
			return nil, err
		}
		if err := cmd.Start(); err != nil {
			return nil, err
		}
		w.ended.Go(func() {
			ready := map[string]bool{}
			for lines := bufio.NewScanner(out); lines.Scan(); {
				w.line(c.name, lines.Text(), ready)
			}
			_ = cmd.Wait() // killed by ctx
		})
	}
	return w, nil
}

// line parses a pod's name, UID and status. The status is "/True" if the pod is ready and not terminating.
func (w *podWatch) line(cluster, text string, ready map[string]bool) {
	fields := strings.Fields(text)
	const wanted = 3
	if len(fields) != wanted {
		return
	}
	now := time.Now()
	isReady := fields[2] == "/True"
	if isReady && !ready[fields[1]] {
		w.mu.Lock()
		key := cluster + "/" + fields[0]
		w.times[key] = append(w.times[key], now)
		w.mu.Unlock()
	}
	ready[fields[1]] = isReady
}

func (w *podWatch) ready(replica string, after time.Time) (time.Time, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, at := range w.times[replica] {
		if at.After(after) {
			return at, true
		}
	}
	return time.Time{}, false
}
