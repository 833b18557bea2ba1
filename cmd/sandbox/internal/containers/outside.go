//go:build linux

package containers

import (
	"context"
	"errors"
	"fmt"
	"os/exec"

	"quorate.dev/quorate/cmd/sandbox/internal/kubernetes"
	"quorate.dev/quorate/cmd/sandbox/internal/namespaces"
	"quorate.dev/quorate/cmd/sandbox/internal/network"
	"quorate.dev/quorate/cmd/sandbox/internal/nodes"
	"quorate.dev/quorate/cmd/sandbox/internal/places"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// EnsureOutside starts the named client host, which must be in the spec, and returns the PID of its init process.
func (m Manager) EnsureOutside(ctx context.Context, spec *state.Spec, name string) (int, error) {
	layout, err := m.connect(spec)
	if err != nil {
		return 0, err
	}
	place, err := layout.Find(name, places.Outside)
	if err != nil {
		return 0, err
	}
	if err := m.ensureOutsidePlace(ctx, layout, place); err != nil {
		return 0, err
	}
	process, runs, err := m.running(name)
	if err != nil || !runs {
		return 0, errors.Join(fmt.Errorf("client host %s exited unexpectedly; see %s", name, m.initLog(name)), err)
	}
	return process.PID, nil
}

func (m Manager) ensureOutsidePlace(ctx context.Context, layout places.Map, place places.Place) error {
	_, err := m.ensurePlace(ctx, layout, place, func(place places.Place) (nodes.Description, error) {
		return kubernetes.Empty(m.Dir, layout.Plan, place.Name), nil
	})
	if err != nil {
		return fmt.Errorf("start client host %s: %w; see %s", place.Name, err, m.initLog(place.Name))
	}
	return nil
}

func (m Manager) ensureOutside(ctx context.Context, spec *state.Spec, layout places.Map) error {
	for _, name := range spec.Outside {
		place, err := layout.Find(name, places.Outside)
		if err == nil {
			err = m.ensureOutsidePlace(ctx, layout, place)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// RunAt runs cmd in the namespaces of a host's init process and waits for it. The command sees this machine's file system, and is killed
// when the host or this process exits.
func RunAt(pid int, cmd *exec.Cmd) error {
	return namespaces.Run(pid, cmd, namespaces.Network, namespaces.Mount, namespaces.PID, namespaces.Host)
}

// ApplyPartitions enforces the spec's network partitions on every running host. Other hosts apply them when they start.
func (m Manager) ApplyPartitions(ctx context.Context, spec *state.Spec) error {
	layout, err := places.Of(spec)
	if err != nil {
		return err
	}
	var failures error
	for _, place := range layout.Places {
		process, runs, err := m.running(place.Name)
		if err == nil && runs {
			err = network.SetFilter(ctx, layout, place, process.PID)
		}
		failures = errors.Join(failures, err)
	}
	return failures
}
