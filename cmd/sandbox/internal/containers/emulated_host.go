//go:build linux

package containers

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/cmd/sandbox/internal/cgroups"
	"quorate.dev/quorate/cmd/sandbox/internal/hostinit"
	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/namespaces"
	"quorate.dev/quorate/cmd/sandbox/internal/processes"
)

const (
	hostStartPollInterval = 10 * time.Millisecond
	hostStartTimeout      = 30 * time.Second
)

// hostConfigPath returns the file that is passed to a host's init process. The path also identifies that process.
func (m Manager) hostConfigPath(host string) string {
	return filepath.Join(m.Dir.HostDir(host), "place.json")
}

// findInitProcesses returns one process for a running host. After a crash, it may return several, or partly started ones.
func (m Manager) findInitProcesses(host string) ([]processes.Process, error) {
	all, err := namespaces.FindInitProcesses(m.Dir.Path)
	if err != nil {
		return nil, err
	}
	var found []processes.Process
	for _, process := range all {
		if namespaces.InitConfigPath(process) == m.hostConfigPath(host) {
			found = append(found, process)
		}
	}
	return found, nil
}

// runningInitProcess returns the host's init process, or false if the host is not running or never finished starting.
func (m Manager) runningInitProcess(host string) (processes.Process, bool, error) {
	inits, err := m.findInitProcesses(host)
	if err != nil || len(inits) != 1 || !fileExists(filepath.Join(m.Dir.HostDir(host), "started")) {
		return processes.Process{}, false, err
	}
	return inits[0], true, nil
}

// ensureHostRunning reports whether it had to start the host.
func (m Manager) ensureHostRunning(
	ctx context.Context, layout hosts.Layout, host hosts.Host, buildConfig func(hosts.Host) (hostinit.HostConfig, error),
) (bool, error) {
	process, isRunning, err := m.runningInitProcess(host.Name)
	if err != nil {
		return false, err
	}
	if isRunning {
		return false, m.bridgeNetwork().AttachHost(ctx, layout, host, process.PID)
	}
	if err := m.killHost(ctx, host.Name); err != nil {
		return false, err
	}
	hostConfig, err := buildConfig(host)
	if err != nil {
		return false, err
	}
	if hostConfig.Images != nil {
		if err := removeFileIfExists(hostConfig.Images.DoneFile); err != nil {
			return false, err
		}
	}
	return true, m.launchHost(ctx, layout, host, hostConfig)
}

// launchInit starts the host's init process. For a node, it also creates the cgroups.
func (m Manager) launchInit(ctx context.Context, host hosts.Host, hostConfig hostinit.HostConfig) (*namespaces.InitProcess, error) {
	unified, isUnified := cgroups.DetectUnified()
	hostConfig.CgroupNamespace = isUnified && host.Kind == hosts.Node
	file, log, env := m.hostConfigPath(host.Name), m.initLogPath(host.Name), []string{"PATH=" + os.Getenv("PATH")}
	if err := hostConfig.WriteFile(file); err != nil {
		return nil, err
	}
	if hostConfig.CgroupNamespace {
		var started *namespaces.InitProcess
		err := unified.Delegate(ctx, m.cgroupPath(host.Name), func(dir string) (_ int, err error) {
			if started, err = namespaces.LaunchInit(file, log, dir, env); err != nil {
				return 0, err
			}
			return started.PID, nil
		})
		return started, err
	}
	if host.Kind == hosts.Node {
		if err := cgroups.Create(m.cgroupPath(host.Name)); err != nil {
			return nil, err
		}
	}
	return namespaces.LaunchInit(file, log, "", env)
}

// launchHost starts the host's init process, attaches it to the network, and waits until it has started.
func (m Manager) launchHost(ctx context.Context, layout hosts.Layout, host hosts.Host, hostConfig hostinit.HostConfig) error {
	started, err := m.launchInit(ctx, host, hostConfig)
	if err != nil {
		return err
	}
	if err := m.bridgeNetwork().AttachHost(ctx, layout, host, started.PID); err != nil {
		return err
	}
	if err := started.SignalProceed(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, hostStartTimeout, errors.New("timed out after "+hostStartTimeout.String()))
	defer cancel()
	err = wait.PollUntilContextCancel(ctx, hostStartPollInterval, true, func(context.Context) (bool, error) {
		if fileExists(hostConfig.StartedFile) {
			return true, nil
		}
		if errors.Is(syscall.Kill(started.PID, 0), syscall.ESRCH) {
			return false, errors.New("its init process exited")
		}
		return false, nil
	})
	if err != nil {
		return fmt.Errorf("wait for the host to start: %w", errors.Join(err, context.Cause(ctx)))
	}
	return nil
}

// killHost kills the host's processes and removes its cgroups. It keeps the host's data.
func (m Manager) killHost(ctx context.Context, host string) error {
	inits, err := m.findInitProcesses(host)
	if err != nil {
		return err
	}
	if err := removeFileIfExists(filepath.Join(m.Dir.HostDir(host), "started")); err != nil {
		return err
	}
	if err := namespaces.KillInitProcesses(ctx, inits...); err != nil {
		return err
	}
	return cgroups.Remove(ctx, m.cgroupPath(host))
}

func removeFileIfExists(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove %s: %w", path, err)
	}
	return nil
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
