//go:build linux

package containers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/cmd/sandbox/internal/delayline"
	"quorate.dev/quorate/cmd/sandbox/internal/hostinit"
	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/kubernetes"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

const delayLineComponent = "delay-line"

// ApplyLinks enforces the links of the saved spec on every running host. Other hosts apply them when they start. After the last link is
// removed, the delay line keeps running, so that it delivers its queued packets.
func (m Manager) ApplyLinks(ctx context.Context, spec *state.Spec) error {
	layout, err := hosts.NewLayout(spec)
	if err != nil {
		return err
	}
	if len(spec.Links) > 0 {
		if err := m.ensureDelayLine(ctx, layout); err != nil {
			return err
		}
	}
	var failures error
	for _, host := range layout.Hosts {
		_, isRunning, err := m.runningInitProcess(host.Name)
		if err == nil && isRunning { // The veth pair of a stopped host may disappear at any moment.
			err = m.bridgeNetwork().RedirectDelayedFlows(layout, host)
		}
		failures = errors.Join(failures, err)
	}
	return failures
}

// ensureDelayLine starts the delay line if necessary, and waits until it has loaded the saved links.
func (m Manager) ensureDelayLine(ctx context.Context, layout hosts.Layout) error {
	host := layout.DelayLineHost()
	_, err := m.ensureHostRunning(ctx, layout, host, func(host hosts.Host) (hostinit.HostConfig, error) {
		config := kubernetes.BaseHostConfig(m.Dir, layout.Plan, host.Name)
		config.Components = []hostinit.Component{{Name: delayLineComponent, Args: []string{"/proc/self/exe", "link", "serve", m.Dir.Path}}}
		config.Environment = []string{"GOMAXPROCS=1"} // waking a second thread for each frame costs more than forwarding it
		return config, nil
	})
	if err == nil {
		err = m.bridgeNetwork().ConfigureDelayLinePort(layout)
	}
	if err != nil {
		return fmt.Errorf("start the delay line: %w; see %s", err, m.initLogPath(host.Name))
	}
	process, isRunning, err := m.runningInitProcess(host.Name)
	if err != nil || !isRunning {
		return errors.Join(fmt.Errorf("the delay line exited unexpectedly; see %s", m.initLogPath(host.Name)), err)
	}
	var lastErr error
	err = wait.PollUntilContextTimeout(ctx, hostStartPollInterval, hostStartTimeout, true, func(ctx context.Context) (bool, error) {
		lastErr = delayline.Reload(ctx, process.PID)
		return lastErr == nil, nil
	})
	if err != nil {
		return fmt.Errorf("wait for the delay line to load the links: %w; see %s", errors.Join(err, lastErr),
			m.componentLogPath(host.Name, delayLineComponent))
	}
	return nil
}

// ServeDelayLine runs the delay line until ctx is done. It must run on the delay line's host.
func (m Manager) ServeDelayLine(ctx context.Context, logOutput io.Writer) error {
	return delayline.Serve(ctx, "eth0", func() ([]hosts.LinkDirection, error) {
		spec, err := m.Dir.LoadSpec()
		if err != nil {
			return nil, err
		}
		layout, err := hosts.NewLayout(spec)
		if err != nil {
			return nil, err
		}
		return layout.LinkDirections(), nil
	}, slog.New(slog.NewTextHandler(logOutput, nil)))
}
