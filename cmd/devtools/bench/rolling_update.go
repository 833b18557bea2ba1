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

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/rollout/journal"
)

// The waits that the benchmark's topology configures.
const (
	soakDuration        = 3 * time.Second
	healthCheckInterval = 3 * time.Second
)

// benchmarkRollingUpdate compares an update of nine replicas with its critical path. Replicas restart one at a time, so that path is the
// sum of the soak periods, the health check intervals and each pod's time from the acknowledged write to Ready, as observed by an
// independent watch.
func benchmarkRollingUpdate(ctx context.Context, b *benchRun) ([]resultRow, error) {
	if err := b.startSandbox(ctx); err != nil {
		return nil, err
	}
	// Disable the simulated re-replication delay, which cannot be observed from outside.
	if _, err := b.runCommand(ctx, b.sandbox, "db", "set", "--name", b.sandboxName, "--under-replicated-for", "0s"); err != nil {
		return nil, err
	}
	rolloutSettings := fmt.Sprintf(", soak: %s, canary: {replicas: 1, soak: %s}, gateInterval: %s", soakDuration, soakDuration,
		healthCheckInterval)
	if _, _, err := b.applyImage(ctx, "v25.4.0", rolloutSettings); err != nil {
		return nil, err
	}
	watching, stop := context.WithCancel(ctx)
	watch, err := b.watchPods(watching, "turn")
	if err != nil {
		stop()
		return nil, err
	}
	events, entries, err := b.applyImage(ctx, "v25.4.1", rolloutSettings)
	stop()
	watch.done.Wait()
	if err != nil {
		return nil, err
	}
	wall, path, err := computeCriticalPath(events, entries, watch.firstReadyAfter)
	if err != nil {
		return nil, err
	}
	return []resultRow{{
		name: "rollout of 9 replicas, 3 s soak and health check interval", result: formatSeconds(wall),
		baseline: "critical path: " + formatSeconds(path), ratio: fmt.Sprintf("%.3f", wall.Seconds()/path.Seconds()), target: "≤ 1.05",
	}}, nil
}

// applyImage applies the deployment with an image tag, and returns the run's events and journal.
func (b *benchRun) applyImage(ctx context.Context, image, rolloutSettings string) ([]rollout.Event, []journal.Entry, error) {
	file, err := b.writeTempFile("turn.yaml", threeClusterTopology("turn", image, rolloutSettings).renderYAML())
	if err != nil {
		return nil, nil, err
	}
	f, err := b.runCommand(ctx, b.quorate, "apply", "-f", file, "--auto-approve", "--output", "json")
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
	return events, entries, firstError(err, last.Close())
}

func firstError(a, b error) error {
	if a != nil {
		return a
	}
	return b
}

// computeCriticalPath returns a run's duration, and the sum of its unavoidable waits. ready returns the first time after the given one at
// which the pod cluster/name became ready.
func computeCriticalPath(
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
			path += soakDuration
		case e.Kind == "probe":
			path += healthCheckInterval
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

// podReadinessWatch records when pods become ready, using kubectl watches.
type podReadinessWatch struct {
	mu         sync.Mutex
	readyTimes map[string][]time.Time // cluster/pod → each transition to Ready
	done       sync.WaitGroup
}

// watchPods watches a namespace in every cluster until ctx is done.
func (b *benchRun) watchPods(ctx context.Context, namespace string) (*podReadinessWatch, error) {
	w := &podReadinessWatch{readyTimes: map[string][]time.Time{}}
	const columns = `{.metadata.name} {.metadata.uid} {.metadata.deletionTimestamp}/{.status.conditions[?(@.type=="Ready")].status}{"\n"}`
	for _, c := range sandboxClusters {
		cmd := exec.CommandContext(ctx, b.kubectl, "--kubeconfig", b.kubeconfig, "--context", c.name, "-n", namespace, "get", "pods",
			"--watch", "-o", "jsonpath="+columns)
		out, err := cmd.StdoutPipe()
		if err != nil {
			return nil, err
		}
		if err := cmd.Start(); err != nil {
			return nil, err
		}
		w.done.Go(func() {
			ready := map[string]bool{}
			for lines := bufio.NewScanner(out); lines.Scan(); {
				w.recordWatchLine(c.name, lines.Text(), ready)
			}
			_ = cmd.Wait() // killed by ctx
		})
	}
	return w, nil
}

// recordWatchLine parses a pod's name, UID and status. The status is "/True" if the pod is ready and not terminating.
func (w *podReadinessWatch) recordWatchLine(cluster, text string, ready map[string]bool) {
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
		w.readyTimes[key] = append(w.readyTimes[key], now)
		w.mu.Unlock()
	}
	ready[fields[1]] = isReady
}

func (w *podReadinessWatch) firstReadyAfter(replica string, after time.Time) (time.Time, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, at := range w.readyTimes[replica] {
		if at.After(after) {
			return at, true
		}
	}
	return time.Time{}, false
}
