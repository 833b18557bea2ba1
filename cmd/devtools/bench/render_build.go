package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/regions/load"
)

// benchmarkRenderAndBuild compares rendering and building all overlays with in-process kustomize and with kubectl, for increasing numbers
// of clusters. The outputs must be identical.
func benchmarkRenderAndBuild(ctx context.Context, b *benchRun) ([]resultRow, error) {
	var rows []resultRow
	for _, n := range []int{3, 30, 200} {
		r, err := measureRenderAndBuild(ctx, b, n)
		if err != nil {
			return nil, err
		}
		rows = append(rows, r)
	}
	return rows, nil
}

func measureRenderAndBuild(ctx context.Context, b *benchRun, n int) (resultRow, error) {
	text := manyClusterTopology("bank", n, func(int) string { return "bank" }).renderYAML()
	rounds := 3
	if n <= 30 {
		rounds = 9
	}
	var last builtOverlays
	all, err := measureRepeatedly(rounds, func() (time.Duration, error) {
		start := time.Now()
		var err error
		last, err = renderAndBuildAll(text)
		return time.Since(start), err
	})
	if err != nil {
		return resultRow{}, err
	}
	kustomizeTime, err := compareWithKustomize(last)
	if err != nil {
		return resultRow{}, err
	}
	kubectl, err := b.compareWithKubectl(ctx, last, fmt.Sprintf("rendered-%d", n))
	if err != nil {
		return resultRow{}, err
	}
	each := medianDuration(all) / time.Duration(n)
	return resultRow{
		name:   fmt.Sprintf("render and build %d clusters, per overlay", n),
		result: formatMilliseconds(each),
		baseline: fmt.Sprintf("kustomize in-process %s, `kubectl kustomize` %s", formatMilliseconds(kustomizeTime),
			formatMilliseconds(kubectl)),
		ratio:  formatRatio(each, kustomizeTime) + ", " + formatRatio(each, kubectl),
		target: "identical output, faster than kustomize",
	}, nil
}

type builtOverlays struct {
	rendering kustomize.Rendering
	built     []build.Built
}

// renderAndBuildAll turns a topology's text into the objects of every cluster, as every command does.
func renderAndBuildAll(text string) (builtOverlays, error) {
	t, problems := load.Parse([]byte(text), "topology.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		return builtOverlays{}, problems
	}
	profile, err := kustomize.LoadProfile(t.Spec.Profile)
	if err != nil {
		return builtOverlays{}, err
	}
	r, err := kustomize.Render(t, profile, nil)
	if err != nil {
		return builtOverlays{}, err
	}
	dirs := make([]string, len(r.Overlays))
	for i, o := range r.Overlays {
		dirs[i] = o.Dir
	}
	m := builtOverlays{r, build.All(r.Files, dirs)}
	for _, overlay := range m.built {
		err = errors.Join(err, overlay.Err)
	}
	return m, err
}

// compareWithKustomize builds each overlay separately with kustomize, checks that the output matches, and returns the mean time.
func compareWithKustomize(m builtOverlays) (time.Duration, error) {
	base := filesInDir(m.rendering.Files, "base")
	var elapsed time.Duration
	for _, overlay := range m.built {
		files := filesInDir(m.rendering.Files, overlay.Dir)
		maps.Copy(files, base)
		start := time.Now()
		want, err := build.Build(files, overlay.Dir)
		if err == nil {
			_, err = build.Objects(want)
		}
		elapsed += time.Since(start)
		if err != nil {
			return 0, err
		}
		if !bytes.Equal(overlay.YAML, want) {
			return 0, fmt.Errorf("overlay %s differs from the output of kustomize", overlay.Dir)
		}
	}
	return elapsed / time.Duration(len(m.built)), nil
}

func filesInDir(files map[string][]byte, dir string) map[string][]byte {
	out := map[string][]byte{}
	for name, data := range files {
		if strings.HasPrefix(name, dir+"/") {
			out[name] = data
		}
	}
	return out
}

// compareWithKubectl builds a sample of the overlays with kubectl, checks that the output matches, and returns the median time.
func (b *benchRun) compareWithKubectl(ctx context.Context, m builtOverlays, name string) (time.Duration, error) {
	const maxSamples = 10
	root := filepath.Join(b.dir, name)
	step := max(len(m.built)/maxSamples, 1)
	files := filesInDir(m.rendering.Files, "base")
	var sample []build.Built
	for i := 0; i < len(m.built); i += step {
		sample = append(sample, m.built[i])
		maps.Copy(files, filesInDir(m.rendering.Files, m.built[i].Dir))
	}
	for file, data := range files {
		if err := os.MkdirAll(filepath.Join(root, path.Dir(file)), 0o700); err != nil {
			return 0, err
		}
		if err := os.WriteFile(filepath.Join(root, file), data, 0o600); err != nil {
			return 0, err
		}
	}
	next := 0
	all, err := measureRepeatedly(len(sample), func() (time.Duration, error) {
		overlay := sample[next]
		next++
		f, err := b.runCommand(ctx, b.kubectl, "kustomize", filepath.Join(root, overlay.Dir))
		if err == nil && f.stdout != string(overlay.YAML) {
			err = fmt.Errorf("overlay %s differs from the output of kubectl kustomize", overlay.Dir)
		}
		return f.wallTime, err
	})
	if err != nil {
		return 0, err
	}
	return medianDuration(all), nil
}
