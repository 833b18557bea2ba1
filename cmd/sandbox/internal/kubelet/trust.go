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

// processes tracks the database nodes that use TLS. A node uses the certificates that it loaded at startup or on the last SIGHUP, even if
// the mounted files have changed. Established connections stay open, even if the peer is no longer trusted.
type processes struct {
	mu   sync.Mutex
	byID map[types.UID]*process
}

type process struct {
	restarts int32
	mounted  map[string]*corev1.Secret // last mounted contents, kept after a Secret is deleted
	read     *security.Files           // nil until first loaded
	peers    map[types.UID]*process
}

// of returns the pod's database process. A container restart creates a new one.
func (p *processes) of(pod *corev1.Pod) *process {
	var restarts int32
	for _, c := range pod.Status.ContainerStatuses {
		restarts += c.RestartCount
	}
	found := p.byID[pod.UID]
	if found == nil || found.restarts != restarts {
		mounted := map[string]*corev1.Secret{}
		if found != nil {
			mounted = found.mounted
		}
		found = &process{restarts: restarts, mounted: mounted, peers: map[types.UID]*process{}}
		p.byID[pod.UID] = found
	}
	return found
}

// bring returns the contents of a Secret as the pod sees them. A running pod keeps the files of a deleted Secret, and never updates files
// that an init container copied.
func (p *processes) bring(pod *corev1.Pod, name string, now *corev1.Secret, copied bool) *corev1.Secret {
	p.mu.Lock()
	defer p.mu.Unlock()
	mounted := p.of(pod).mounted
	if now != nil && (!copied || !running(pod) || mounted[name] == nil) {
		mounted[name] = now
	}
	if now == nil && !running(pod) {
		return nil
	}
	return mounted[name]
}

// use returns the certificates that the pod's database uses. It loads files at startup, and on reload if they are valid.
func (p *processes) use(pod *corev1.Pod, files security.Files, again bool) security.Files {
	p.mu.Lock()
	defer p.mu.Unlock()
	in := p.of(pod)
	if again {
		_, err := files.Node()
		again = err == nil
	}
	if in.read == nil || !running(pod) || again {
		in.read = &files
	}
	return *in.read
}

func (p *processes) forget(uid types.UID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.byID, uid)
}

// certified reports whether the node's loaded certificate is valid for host. It returns true for an insecure node.
func (p *processes) certified(r database.Replica, host string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	in := p.byID[types.UID(r.PodUID)]
	if in == nil || in.read == nil {
		return true
	}
	node, err := in.read.Node()
	return err == nil && node.Certificates[0].Leaf.VerifyHostname(host) == nil
}

// strangers reports whether two nodes have no established connection and either rejects the other's certificate. Otherwise it records
// them as connected.
func (p *processes) strangers(a, b database.Replica) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	one, other := p.byID[types.UID(a.PodUID)], p.byID[types.UID(b.PodUID)]
	if one == nil || other == nil || one.read == nil || other.read == nil ||
		one.peers[types.UID(b.PodUID)] == other && other.peers[types.UID(a.PodUID)] == one {
		return false
	}
	if one.read.Accepts(*other.read) != nil || other.read.Accepts(*one.read) != nil {
		return true
	}
	one.peers[types.UID(b.PodUID)], other.peers[types.UID(a.PodUID)] = other, one
	return false
}

// shell simulates the only supported shell command, `kill -HUP 1`, which makes the database reload its certificates.
func (e execution) shell(argv []string) cockroach.Result {
	invocation, isDatabase := database.FindInvocation(e.pod, "", "")
	if len(argv) != 3 || argv[1] != "-c" || argv[2] != "kill -HUP 1" || !isDatabase {
		return cockroach.Result{Stderr: "sh: the sandbox simulates only `kill -HUP 1`\n", Code: 127}
	}
	if invocation.CertsDir == "" {
		return cockroach.Result{}
	}
	if files, err := e.session.files(e.pod, invocation.Container, invocation.CertsDir); err == nil {
		e.player.processes.use(e.pod, files, true)
		e.player.reconnect()
	}
	return cockroach.Result{}
}

// print simulates `cat` for the database's certificate files.
func (e execution) print(argv []string) cockroach.Result {
	var out strings.Builder
	for _, name := range argv[1:] {
		dir, file := name[:strings.LastIndex(name, "/")+1], name[strings.LastIndex(name, "/")+1:]
		files, err := e.session.files(e.pod, e.container, dir)
		content, found := files.Read(file)
		if err != nil || !found {
			return cockroach.Result{Stdout: out.String(), Stderr: "cat: " + name + ": No such file or directory\n", Code: 1}
		}
		out.Write(content)
	}
	return cockroach.Result{Stdout: out.String()}
}
