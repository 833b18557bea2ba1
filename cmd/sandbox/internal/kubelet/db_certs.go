package kubelet

import (
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/cmd/sandbox/internal/cockroach"
	"quorate.dev/quorate/cmd/sandbox/internal/database"
	"quorate.dev/quorate/cmd/sandbox/internal/security"
)

// databaseProcesses tracks the database nodes that use TLS. A node uses the certificates that it loaded at startup or on the last SIGHUP,
// even if the mounted files have changed. Established connections stay open, even if the peer is no longer trusted.
type databaseProcesses struct {
	mu       sync.Mutex
	byPodUID map[types.UID]*databaseProcess
}

type databaseProcess struct {
	restarts       int32
	mountedSecrets map[string]*corev1.Secret // last mounted contents, kept after a Secret is deleted
	loadedCerts    *security.MountedFiles    // nil until first loaded
	connectedPeers map[types.UID]*databaseProcess
}

// processForPod returns the pod's database process. A container restart creates a new one.
func (p *databaseProcesses) processForPod(pod *corev1.Pod) *databaseProcess {
	var restarts int32
	for _, c := range pod.Status.ContainerStatuses {
		restarts += c.RestartCount
	}
	found := p.byPodUID[pod.UID]
	if found == nil || found.restarts != restarts {
		mounted := map[string]*corev1.Secret{}
		if found != nil {
			mounted = found.mountedSecrets
		}
		found = &databaseProcess{restarts: restarts, mountedSecrets: mounted, connectedPeers: map[types.UID]*databaseProcess{}}
		p.byPodUID[pod.UID] = found
	}
	return found
}

// mountSecret returns the contents of a Secret as the pod sees them. A running pod keeps the files of a deleted Secret, and never updates
// files that an init container copied.
func (p *databaseProcesses) mountSecret(pod *corev1.Pod, name string, current *corev1.Secret, copied bool) *corev1.Secret {
	p.mu.Lock()
	defer p.mu.Unlock()
	mounted := p.processForPod(pod).mountedSecrets
	if current != nil && (!copied || !hasRunningContainer(pod) || mounted[name] == nil) {
		mounted[name] = current
	}
	if current == nil && !hasRunningContainer(pod) {
		return nil
	}
	return mounted[name]
}

// loadCertificates returns the certificates that the pod's database uses. It loads files at startup, and on reload if they are valid.
func (p *databaseProcesses) loadCertificates(pod *corev1.Pod, files security.MountedFiles, reload bool) security.MountedFiles {
	p.mu.Lock()
	defer p.mu.Unlock()
	proc := p.processForPod(pod)
	if reload {
		_, err := files.NodeTLSConfig()
		reload = err == nil
	}
	if proc.loadedCerts == nil || !hasRunningContainer(pod) || reload {
		proc.loadedCerts = &files
	}
	return *proc.loadedCerts
}

func (p *databaseProcesses) removePod(uid types.UID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.byPodUID, uid)
}

// certificateCoversHost reports whether the node's loaded certificate is valid for host. It returns true for an insecure node.
func (p *databaseProcesses) certificateCoversHost(r database.Replica, host string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	proc := p.byPodUID[types.UID(r.PodUID)]
	if proc == nil || proc.loadedCerts == nil {
		return true
	}
	node, err := proc.loadedCerts.NodeTLSConfig()
	return err == nil && node.Certificates[0].Leaf.VerifyHostname(host) == nil
}

// failsMutualTLS reports whether two nodes have no established connection and either rejects the other's certificate. Otherwise it records
// them as connected.
func (p *databaseProcesses) failsMutualTLS(a, b database.Replica) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	one, other := p.byPodUID[types.UID(a.PodUID)], p.byPodUID[types.UID(b.PodUID)]
	if one == nil || other == nil || one.loadedCerts == nil || other.loadedCerts == nil ||
		one.connectedPeers[types.UID(b.PodUID)] == other && other.connectedPeers[types.UID(a.PodUID)] == one {
		return false
	}
	if one.loadedCerts.VerifyPeerNode(*other.loadedCerts) != nil || other.loadedCerts.VerifyPeerNode(*one.loadedCerts) != nil {
		return true
	}
	one.connectedPeers[types.UID(b.PodUID)], other.connectedPeers[types.UID(a.PodUID)] = other, one
	return false
}

// runShellCommand simulates the only supported shell command, `kill -HUP 1`, which makes the database reload its certificates.
func (e podExecutor) runShellCommand(argv []string) cockroach.CommandResult {
	invocation, isDatabase := database.FindStartCommand(e.pod, "", "")
	if len(argv) != 3 || argv[1] != "-c" || argv[2] != "kill -HUP 1" || !isDatabase {
		return cockroach.CommandResult{Stderr: "sh: the sandbox simulates only `kill -HUP 1`\n", ExitCode: 127}
	}
	if invocation.CertsDir == "" {
		return cockroach.CommandResult{}
	}
	if files, err := e.session.mountedFiles(e.pod, invocation.Container, invocation.CertsDir); err == nil {
		e.simulator.processes.loadCertificates(e.pod, files, true)
		e.simulator.reevaluateConnectivity()
	}
	return cockroach.CommandResult{}
}

// runCat simulates `cat` for the database's certificate files.
func (e podExecutor) runCat(argv []string) cockroach.CommandResult {
	var out strings.Builder
	for _, name := range argv[1:] {
		dir, file := name[:strings.LastIndex(name, "/")+1], name[strings.LastIndex(name, "/")+1:]
		files, err := e.session.mountedFiles(e.pod, e.container, dir)
		content, found := files.ReadFile(file)
		if err != nil || !found {
			return cockroach.CommandResult{Stdout: out.String(), Stderr: "cat: " + name + ": No such file or directory\n", ExitCode: 1}
		}
		out.Write(content)
	}
	return cockroach.CommandResult{Stdout: out.String()}
}
