package main

import (
	"context"
	"path/filepath"
	"time"
)

// installedDeployment is the name and namespace of the deployment that installDeployment creates.
const installedDeployment = "again"

// installDeployment installs a database in the sandbox's clusters unless it exists, and returns its topology file.
func (b *benchRun) installDeployment(ctx context.Context) (string, error) {
	if err := b.startSandbox(ctx); err != nil {
		return "", err
	}
	file, err := b.writeTempFile("again.yaml", threeClusterTopology(installedDeployment, "v25.4.1", ", gateInterval: 1s").renderYAML())
	if err == nil {
		_, err = b.runCommand(ctx, b.quorate, "apply", "-f", file, "--auto-approve")
	}
	return file, err
}

// benchmarkNoOpApply compares a no-op apply with a sequential kubectl apply of the same overlays. Each tool has its own deployment, to
// avoid field ownership conflicts.
func benchmarkNoOpApply(ctx context.Context, b *benchRun) ([]resultRow, error) {
	ours, err := b.installDeployment(ctx)
	if err != nil {
		return nil, err
	}
	baseline, err := b.writeTempFile("plain.yaml", threeClusterTopology("plain", "v25.4.1", "").renderYAML())
	if err != nil {
		return nil, err
	}
	rendered := filepath.Join(b.dir, "plain")
	if _, err := b.runCommand(ctx, b.quorate, "render", "-f", baseline, "-o", rendered); err != nil {
		return nil, err
	}
	apply := func() (time.Duration, error) {
		f, err := b.runCommand(ctx, b.quorate, "apply", "-f", ours, "--auto-approve")
		return f.wallTime, err
	}
	kubectl := func() (time.Duration, error) {
		var elapsed time.Duration
		for _, c := range sandboxClusters {
			f, err := b.runCommand(ctx, b.kubectl, "--context", c.name, "apply", "--server-side", "-k",
				filepath.Join(rendered, "overlays", c.name))
			if err != nil {
				return 0, err
			}
			elapsed += f.wallTime
		}
		return elapsed, nil
	}
	if _, _, err := measureInterleaved(2, apply, kubectl); err != nil { // install and warm up
		return nil, err
	}
	const rounds = 9
	ourTime, baselineTime, err := measureInterleaved(rounds, apply, kubectl)
	if err != nil {
		return nil, err
	}
	return []resultRow{{
		name: "no-op apply to 3 clusters", result: formatMilliseconds(ourTime),
		baseline: "3 × `kubectl apply --server-side -k`: " + formatMilliseconds(baselineTime), ratio: formatRatio(ourTime,
			baselineTime), target: "≤ 0.1",
	}}, nil
}
