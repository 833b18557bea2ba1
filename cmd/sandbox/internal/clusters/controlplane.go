// Package clusters creates, stops, starts and removes the clusters of a sandbox with simulated nodes. Their control planes run as
// processes on loopback, and the simulator ([kubelet.Run]) acts as their nodes. Start with [Manager.Up].
package clusters

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/admin"
	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/credentials"
	"quorate.dev/quorate/cmd/sandbox/internal/kubernetes"
	"quorate.dev/quorate/cmd/sandbox/internal/processes"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// Manager runs the clusters of one sandbox.
type Manager struct {
	Dir      state.Dir
	Binaries binaries.Set
}

const loopback = admin.Host

// silence is long because the simulator may be stopped, or the machine suspended.
const silence = "1h"

func server(cluster state.Cluster) string {
	return fmt.Sprintf("https://%s:%d", loopback, cluster.Ports.APIServer)
}

// plane returns the configuration from which the components' command lines are generated.
func (m Manager) plane(spec *state.Spec, cluster state.Cluster) (kubernetes.Plane, error) {
	nodes, err := netip.ParsePrefix(cluster.NodeCIDR)
	if err != nil {
		return kubernetes.Plane{}, fmt.Errorf("parse the node CIDR of cluster %s: %w", cluster.Name, err)
	}
	return kubernetes.Plane{
		Cluster: cluster.Name, Binaries: m.Binaries, Dir: m.Dir.Place(cluster.Name), Credentials: m.Dir.Credentials(cluster.Name),
		Server: server(cluster), Services: cluster.ServiceCIDR, Gates: spec.FeatureGates,
		Etcd: fmt.Sprintf("http://%s:%d", loopback, cluster.Ports.Etcd),
		Peer: fmt.Sprintf("http://%s:%d", loopback, cluster.Ports.EtcdPeer),
		APIServer: []string{
			"--bind-address=" + loopback, fmt.Sprintf("--secure-port=%d", cluster.Ports.APIServer),
			// The kubernetes Service's endpoint cannot be loopback, and the default depends on this machine's routes.
			"--advertise-address=" + nodes.Addr().String(),
			// Every node's ExternalIP is loopback, where the simulator listens. Its InternalIP is simulated.
			"--kubelet-preferred-address-types=ExternalIP",
			// The API server writes nothing here. runningComponents uses this path to identify the process.
			"--cert-dir=" + filepath.Join(m.Dir.Place(cluster.Name), "certificates"),
			"--max-requests-inflight=0", "--max-mutating-requests-inflight=0", "--enable-priority-and-fairness=false",
		},
		ControllerManager: []string{
			fmt.Sprintf("--secure-port=%d", cluster.Ports.ControllerManager), "--node-monitor-grace-period=" + silence,
			"--cluster-cidr=" + cluster.PodCIDR, "--cluster-name=" + cluster.Name,
		},
		Scheduler: []string{fmt.Sprintf("--secure-port=%d", cluster.Ports.Scheduler)},
	}, nil
}

// prepare writes the configuration files, and creates the control plane and kubelet certificates if they do not exist.
func (m Manager) prepare(plane kubernetes.Plane) error {
	local := []netip.Addr{netip.MustParseAddr(loopback)}
	subjects := append(kubernetes.ControlPlaneSubjects(credentials.Subject{Addresses: local}),
		// system:masters avoids having to create a ServiceAccount before each controller can start.
		credentials.Subject{File: "controller-manager", User: "system:kube-controller-manager", Group: "system:masters"},
		credentials.Subject{File: kubernetes.KubeletFile, User: "system:node:played", Group: "system:nodes", Addresses: local},
	)
	if err := credentials.Ensure(plane.Credentials, plane.Cluster, subjects, time.Now()); err != nil {
		return err
	}
	return plane.WriteFiles()
}

func (m Manager) logs(cluster string) string { return filepath.Join(m.Dir.Place(cluster), "logs") }

// launch starts a process in its own session, so that it outlives this command and its terminal.
func (m Manager) launch(cluster string, process kubernetes.Process) error {
	if err := os.MkdirAll(m.logs(cluster), 0o700); err != nil {
		return fmt.Errorf("create the log directory: %w", err)
	}
	log, err := os.OpenFile(filepath.Join(m.logs(cluster), process.Name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("open the log of %s: %w", process.Name, err)
	}
	defer func() { _ = log.Close() }()
	cmd := exec.Command(process.Args[0], process.Args[1:]...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = m.Dir.Place(cluster), environment(), log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", process.Name, err)
	}
	go func() { _ = cmd.Wait() }() // reaps the process if it exits before this command
	return nil
}

// environment returns this process's environment without the variables that would affect the control plane.
func environment() []string {
	var kept []string
	for _, entry := range os.Environ() {
		if !strings.HasPrefix(entry, "KUBE") && !strings.HasPrefix(entry, "ETCD_") {
			kept = append(kept, entry)
		}
	}
	return kept
}

func (m Manager) running(cluster string) ([]processes.Process, error) {
	return processes.Under(m.Dir.Place(cluster), kubernetes.ProcessNames()...)
}

func isWhole(running []processes.Process) bool {
	return len(running) >= len(kubernetes.ProcessNames())
}

const reviveEvery = 2 * time.Second

// keep starts missing components until ctx is done, and then returns nil. This restarts components that exit during startup, as can
// happen on a busy machine. Components that need the API server start only after serving is closed.
func (m Manager) keep(ctx context.Context, plane kubernetes.Plane, serving <-chan struct{}) error {
	tick := time.NewTicker(reviveEvery)
	defer tick.Stop()
	for {
		if err := m.startMissing(plane, isClosed(serving)); err != nil {
			return err
		}
		begun := serving
		if isClosed(serving) {
			begun = nil // do not wake up for it again
		}
		select {
		case <-ctx.Done():
			return nil
		case <-begun:
		case <-tick.C:
		}
	}
}

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

// startMissing skips the components that need the API server unless serving is true.
func (m Manager) startMissing(plane kubernetes.Plane, serving bool) error {
	running, err := m.running(plane.Cluster)
	if err != nil {
		return err
	}
	runs := map[string]bool{}
	for _, process := range running {
		runs[process.Name()] = true
	}
	for _, process := range plane.Processes() {
		if runs[process.Name] || (process.NeedsAPI && !serving) {
			continue
		}
		if err := m.launch(plane.Cluster, process); err != nil {
			return err
		}
	}
	return nil
}
