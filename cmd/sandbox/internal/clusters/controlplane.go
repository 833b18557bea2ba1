// Package clusters makes, stops, starts and removes the clusters of a sandbox with simulated nodes: their control
// planes are processes on loopback, and the player (package kubelet) plays the nodes and everything on them.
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

// loopback is where everything of a sandbox with simulated nodes listens.
const loopback = admin.Host

// silence is how long a node may be silent before it counts as lost: long, because the player may be ended, and
// machines that run sandboxes sleep.
const silence = "1h"

// server is where the cluster's API server answers.
func server(cluster state.Cluster) string {
	return fmt.Sprintf("https://%s:%d", loopback, cluster.Ports.APIServer)
}

// plane is what the command lines of a cluster's control plane follow from.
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
			// What the cluster's own endpoints say: loopback is not allowed there, and without a word the machine's route decides.
			"--advertise-address=" + nodes.Addr().String(),
			// Every node's ExternalIP is loopback, where the player answers; its InternalIP is played.
			"--kubelet-preferred-address-types=ExternalIP",
			// It has a certificate and writes none. By this directory the process is known to be the cluster's (running).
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

// prepare writes what the control plane reads, and makes its certificates and those of its kubelets, unless they
// are there.
func (m Manager) prepare(plane kubernetes.Plane) error {
	local := []netip.Addr{netip.MustParseAddr(loopback)}
	subjects := append(kubernetes.ControlPlaneSubjects(credentials.Subject{Addresses: local}),
		// An account for each controller would have to be made before the controller begins.
		credentials.Subject{File: "controller-manager", User: "system:kube-controller-manager", Group: "system:masters"},
		credentials.Subject{File: kubernetes.KubeletFile, User: "system:node:played", Group: "system:nodes", Addresses: local},
	)
	if err := credentials.Ensure(plane.Credentials, plane.Cluster, subjects, time.Now()); err != nil {
		return err
	}
	return plane.WriteFiles()
}

// logs is where the components of a cluster write.
func (m Manager) logs(cluster string) string { return filepath.Join(m.Dir.Place(cluster), "logs") }

// launch starts a component in a session of its own, so that it outlives this command and its terminal.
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
	go func() { _ = cmd.Wait() }() // so that it is no zombie if it ends before this command
	return nil
}

// environment is the process's own without what would change how the control plane behaves.
func environment() []string {
	var kept []string
	for _, entry := range os.Environ() {
		if !strings.HasPrefix(entry, "KUBE") && !strings.HasPrefix(entry, "ETCD_") {
			kept = append(kept, entry)
		}
	}
	return kept
}

// running gives the processes of a cluster's control plane that are there.
func (m Manager) running(cluster string) ([]processes.Process, error) {
	return processes.Under(m.Dir.Place(cluster), kubernetes.ProcessNames()...)
}

// isWhole tells whether all components of a control plane are among the processes.
func isWhole(running []processes.Process) bool {
	return len(running) >= len(kubernetes.ProcessNames())
}

// reviveEvery is how long a component that ended is left alone before it is started again.
const reviveEvery = 2 * time.Second

// keep starts what does not run of a control plane, and starts again what gives up while the cluster comes up, as
// on a busy machine. It ends with ctx, without an error. What needs the API server waits for serving to be closed.
func (m Manager) keep(ctx context.Context, plane kubernetes.Plane, serving <-chan struct{}) error {
	tick := time.NewTicker(reviveEvery)
	defer tick.Stop()
	for {
		if err := m.startMissing(plane, isClosed(serving)); err != nil {
			return err
		}
		begun := serving
		if isClosed(serving) {
			begun = nil // seen already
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

// startMissing starts the components that do not run; those that need the API server only if it serves.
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
