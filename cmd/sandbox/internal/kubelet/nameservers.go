package kubelet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/cmd/sandbox/internal/guests"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

const (
	tokenSeconds = 3607 // the default for pods; the API server extends the token's lifetime
	tokenRenewed = 30 * time.Minute
	startedAgain = 5 * time.Second
)

// nameServers runs quorate's in-cluster DNS servers, the only pods that are backed by a real process. The simulator generates each
// command line.
type nameServers struct {
	program string // empty if none was found
	dir     string // contains one directory per pod
	now     func() time.Time

	ending sync.WaitGroup
	mu     sync.Mutex
	over   bool
	byID   map[types.UID]*nameServer
}

// nameServer is the DNS server of one pod. Only the worker that syncs the pod uses the timestamps; dnsServerManager.mu guards the other
// fields.
type nameServer struct {
	server  *guests.Server // nil until started
	failure error
	tried   time.Time
	token   time.Time
}

func newNameServers(dir state.Dir, program string, now func() time.Time) *nameServers {
	return &nameServers{program: program, dir: filepath.Join(dir.Player(), "name-servers"), now: now, byID: map[types.UID]*nameServer{}}
}

// endAll stops all DNS servers and waits for them to exit.
func (n *nameServers) endAll() {
	n.mu.Lock()
	n.over = true
	var all []types.UID
	for uid := range n.byID {
		all = append(all, uid)
	}
	n.mu.Unlock()
	for _, uid := range all {
		n.forget(uid)
	}
	n.ending.Wait()
}

// forget stops the DNS server of a deleted pod.
func (n *nameServers) forget(uid types.UID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	found := n.byID[uid]
	delete(n.byID, uid)
	if found != nil && found.server != nil {
		n.end(uid, found.server)
	}
}

func (n *nameServers) end(uid types.UID, server *guests.Server) {
	n.ending.Go(func() {
		server.End()
		_ = os.RemoveAll(n.home(uid)) // Leftovers are removed with the sandbox.
	})
}

// started stores the result of a start attempt. It stops the server if its pod was deleted or shutdown began in the meantime.
func (n *nameServers) started(uid types.UID, in *nameServer, server *guests.Server, failure error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	in.server, in.failure = server, failure
	if server != nil && (n.over || n.byID[uid] != in) {
		n.end(uid, server)
	}
}

func (n *nameServers) home(uid types.UID) string { return filepath.Join(n.dir, string(uid)) }

// of returns the pod's DNS server, or nil if it has none.
func (n *nameServers) of(uid types.UID) *guests.Server {
	n.mu.Lock()
	defer n.mu.Unlock()
	if found := n.byID[uid]; found != nil {
		return found.server
	}
	return nil
}

func (n *nameServers) entry(uid types.UID) *nameServer {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.byID[uid] == nil {
		n.byID[uid] = &nameServer{}
	}
	return n.byID[uid]
}

// log returns the log of the pod's DNS server, or the error that prevented it from starting.
func (n *nameServers) log(uid types.UID) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if found := n.byID[uid]; found != nil && found.failure != nil {
		return found.failure.Error() + "\n"
	}
	text, _ := os.ReadFile(filepath.Join(n.home(uid), guests.LogFile)) // The file does not exist before the first start.
	return string(text)
}

var errNoProgram = errors.New("the sandbox cannot find a quorate binary to run this DNS server: run `make build` to build it next to " +
	"the sandbox, or use `sandbox up --quorate PATH`")

// keepNameServer updates the mounted files of a pod's DNS server, and starts the server if it is not running. The result failed means
// that the server has exited or cannot be started.
func (w *work) keepNameServer(ctx context.Context, pod *corev1.Pod, invocation guests.NameServer) (ready, fails bool) {
	all := w.session.player.nameServers
	in, server := all.entry(pod.UID), all.of(pod.UID)
	runs := server != nil && server.Failure() == nil
	if pod.DeletionTimestamp != nil {
		return false, false // The server is stopped when the pod is removed.
	}
	err := w.mount(ctx, pod, invocation, in, all.home(pod.UID))
	if !runs && all.now().Sub(in.tried) >= startedAgain {
		in.tried = all.now()
		if err == nil {
			server, err = w.startNameServer(ctx, pod, invocation, all)
		}
		all.started(pod.UID, in, server, err)
		runs = err == nil
	}
	if err != nil {
		w.session.player.log.Warn("cannot start or update a DNS server", "cluster", w.session.cluster.Name, "pod", pod.Name, "err", err)
	}
	return runs && server.Ready(), !runs
}

// startNameServer writes the server's kubeconfig and topology, and starts quorate.
func (w *work) startNameServer(ctx context.Context, pod *corev1.Pod, server guests.NameServer, all *nameServers) (*guests.Server, error) {
	if all.program == "" {
		return nil, errNoProgram
	}
	maps, err := w.client.CoreV1().ConfigMaps(pod.Namespace).Get(ctx, server.Topology.ConfigMap, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("get the DNS server's topology: %w", err)
	}
	topology := maps.Data[server.Topology.Key]
	home, err := guests.FindHome(topology, server.Cluster)
	if err != nil {
		return nil, err
	}
	config, err := clientcmd.LoadFromFile(w.session.player.dir.Kubeconfig())
	if err != nil {
		return nil, fmt.Errorf("find the API server of the DNS server's cluster: %w", err)
	}
	dir, own := all.home(pod.UID), clientcmdapi.NewConfig()
	own.Clusters[home.Context] = config.Clusters[config.Contexts[w.session.cluster.Name].Cluster]
	own.AuthInfos[home.Context] = &clientcmdapi.AuthInfo{TokenFile: filepath.Join(dir, guests.TokenFile)}
	own.Contexts[home.Context] = &clientcmdapi.Context{Cluster: home.Context, AuthInfo: home.Context}
	opens, err := clientcmd.Write(*own)
	if err != nil {
		return nil, fmt.Errorf("encode the DNS server's kubeconfig: %w", err)
	}
	err = errors.Join(state.WriteFile(filepath.Join(dir, guests.KubeconfigFile), opens),
		state.WriteFile(filepath.Join(dir, guests.TopologyFile), []byte(topology)))
	if err != nil {
		return nil, err
	}
	cluster, key := w.session.cluster.Name, pod.Namespace+"/"+pod.Name
	return guests.Start(ctx, all.program, dir, server, home, func() { w.session.player.lookAgain(cluster, key) })
}

func (p *Player) lookAgain(cluster, key string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if wake := p.wake[cluster]; wake != nil {
		wake(key)
	}
}

// mount writes the files that a kubelet keeps up to date in a running pod: the ServiceAccount token and the credentials for other
// clusters. The files of a deleted Secret are kept.
func (w *work) mount(ctx context.Context, pod *corev1.Pod, server guests.NameServer, in *nameServer, dir string) error {
	now := w.session.player.now()
	if now.Sub(in.token) >= tokenRenewed {
		token, err := w.tokenOf(ctx, pod, server.Account)
		if err == nil {
			err = state.WriteFile(filepath.Join(dir, guests.TokenFile), []byte(token))
		}
		if err != nil {
			return err
		}
		in.token = now
	}
	secret := w.session.secret(pod.Namespace, server.Secret)
	if secret == nil {
		return nil
	}
	credentials := filepath.Join(dir, guests.Credentials)
	there, err := os.ReadDir(credentials)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("list the DNS server's credentials: %w", err)
	}
	for _, file := range there {
		if _, stays := secret.Data[file.Name()]; !stays {
			_ = os.Remove(filepath.Join(credentials, file.Name())) // Retried on the next sync.
		}
	}
	for key, value := range secret.Data {
		path := filepath.Join(credentials, key)
		if former, err := os.ReadFile(path); err == nil && string(former) == string(value) {
			continue
		}
		if err := state.WriteFile(path, value); err != nil {
			return err
		}
	}
	return nil
}

// bringSecret requeues the DNS server pods that mount the Secret. A real kubelet takes about a minute to propagate a change.
func (w *work) bringSecret(object any) {
	secret, isOne := object.(*corev1.Secret)
	if !isOne {
		return
	}
	pods, err := w.podLister.Pods(secret.Namespace).List(labels.Everything())
	if err != nil {
		return // Cache-backed listers never fail.
	}
	for _, pod := range pods {
		if server, found := guests.FindNameServer(pod); found && server.Secret == secret.Name {
			w.podQueue.Add(pod.Namespace + "/" + pod.Name)
		}
	}
}

// tokenOf requests a token that is bound to the pod, as the kubelet does.
func (w *work) tokenOf(ctx context.Context, pod *corev1.Pod, account string) (string, error) {
	seconds := int64(tokenSeconds)
	request := &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{
		ExpirationSeconds: &seconds,
		BoundObjectRef:    &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Pod", Name: pod.Name, UID: pod.UID},
	}}
	token, err := w.client.CoreV1().ServiceAccounts(pod.Namespace).CreateToken(ctx, account, request, metav1.CreateOptions{})
	if err != nil {
		return "", fmt.Errorf("get a token for pod %s/%s: %w", pod.Namespace, pod.Name, err)
	}
	return token.Status.Token, nil
}
