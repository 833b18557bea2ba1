package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
)

// benchmarkReplicaGrowth measures the CPU time of each routine command with 3, 27 and 270 replicas in the sandbox's clusters.
func benchmarkReplicaGrowth(ctx context.Context, b *benchRun) ([]resultRow, error) {
	if err := b.stopSandbox(ctx); err != nil {
		return nil, err
	}
	if err := b.startSandbox(ctx, "--nodes-per-zone=30"); err != nil { // each replica needs its own node
		return nil, err
	}
	commands := []string{
		"validate -f OLD", "render -f OLD -o DIR", "rehearse -f NEW --from OLD", "plan -f NEW", "apply -f OLD --auto-approve",
		"status -f OLD", "history -f OLD",
	}
	times := map[string][]time.Duration{}
	for _, perCluster := range []int{1, 9, 90} {
		paths, err := b.installReplicas(ctx, perCluster)
		if err != nil {
			return nil, err
		}
		for _, command := range commands {
			all, err := measureRepeatedly(3, func() (time.Duration, error) {
				f, err := b.runCommand(ctx, b.quorate, lists.Map(strings.Fields(command), paths.Replace)...)
				return f.cpuTime, err
			})
			if err != nil {
				return nil, err
			}
			times[command] = append(times[command], medianDuration(all))
		}
	}
	return lists.Map(commands, func(command string) resultRow {
		all := times[command]
		return resultRow{
			name:     fmt.Sprintf("`%s` with 3, 27 and 270 replicas, CPU time", strings.Fields(command)[0]),
			result:   strings.Join(lists.Map(all, formatMilliseconds), ", "),
			baseline: "270 against 27", ratio: formatRatio(all[2], all[1]), target: "≤ 10",
		}
	}), nil
}

// installReplicas installs a deployment, and returns the paths of its topology (OLD), of an upgrade (NEW), and of a directory (DIR).
func (b *benchRun) installReplicas(ctx context.Context, perCluster int) (*strings.Replacer, error) {
	name := fmt.Sprint("size-", perCluster)
	s := threeClusterTopology(name, "v25.4.18", ", gateInterval: 1s, maxUnavailable: 30")
	s.survive = "{failure: none}"
	text := strings.ReplaceAll(s.renderYAML(), "replicas: 3", fmt.Sprint("replicas: ", perCluster))
	before, err := b.writeTempFile(name+".yaml", text)
	if err != nil {
		return nil, err
	}
	after, err := b.writeTempFile(name+"-new.yaml", strings.Replace(text, "v25.4.18", "v25.4.19", 1))
	if err == nil {
		_, err = b.runCommand(ctx, b.quorate, "apply", "-f", before, "--auto-approve")
	}
	return strings.NewReplacer("OLD", before, "NEW", after, "DIR", filepath.Join(b.dir, name)), err
}
