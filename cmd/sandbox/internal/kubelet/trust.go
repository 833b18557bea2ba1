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

// processes are the databases that run with certificates. Each knows those that it has read, as it started or when it
// was told to, whatever its pod has mounted since; and it keeps the connections that it has, whomever it would let in
// now.
type processes struct {
	mu   sync.Mutex
	byID map[types.UID]*process // by pod
}

type process struct {
	restarts int32
	mounted  map[string]*corev1.Secret // as the kubelet brought them last: the files of a Secret that is deleted stay
	read     *security.Files           // nil: nothing yet
	peers    map[types.UID]*process
}

// of is the process in a pod; one whose container was started again is another one.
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

// bring gives a pod a Secret as it is now; one that is deleted stays in a pod that runs, and so does the copy that it made as it started.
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

// use is what the database in a pod goes by: what it has read, and the files that are there where it is about to start,
// or is told to read them again. It keeps what it has where the new ones will not do.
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

// certified tells whether the certificate that a node has read holds for a name. One that runs without needs none.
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

// strangers tells whether two nodes have no connection, and would refuse each other's.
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

// shell answers the one line that is run in a shell: the database is to read its certificates again.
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

// print answers `cat` for the files of the database's certificates.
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
