package kubelet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/cmd/sandbox/internal/quoratepods"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

const (
	tokenExpirationSeconds = 3607 // the default for pods; the API server extends the token's lifetime
	tokenRefreshInterval   = 30 * time.Minute
	dnsServerRestartDelay  = 5 * time.Second
)

// dnsServerManager runs quorate's in-cluster DNS servers, the only pods that are backed by a real process. The simulator generates each
// command line.
type dnsServerManager struct {
	quorateBinary string // empty if none was found
	dir           string // contains one directory per pod
	now           func() time.Time

	stopping     sync.WaitGroup
	mu           sync.Mutex
	shuttingDown bool
	byPodUID     map[types.UID]*podDNSServer
}

// podDNSServer is the DNS server of one pod. Only the worker that syncs the pod uses the timestamps; dnsServerManager.mu guards the other
// fields.
type podDNSServer struct {
	server           *quoratepods.DNSServerProcess // nil until started
	startErr         error
	lastStartAttempt time.Time
	tokenIssuedAt    time.Time
}

func newDNSServerManager(dir state.Dir, program string, now func() time.Time) *dnsServerManager {
	return &dnsServerManager{
		quorateBinary: program, dir: filepath.Join(dir.SimulatorDir(), "name-servers"), now: now,
		byPodUID: map[types.UID]*podDNSServer{},
	}
}

// stopAll stops all DNS servers and waits for them to exit.
func (m *dnsServerManager) stopAll() {
	m.mu.Lock()
	m.shuttingDown = true
	uids := slices.Collect(maps.Keys(m.byPodUID))
	m.mu.Unlock()
	for _, uid := range uids {
		m.removePod(uid)
	}
	m.stopping.Wait()
}

// removePod stops the DNS server of a deleted pod.
func (m *dnsServerManager) removePod(uid types.UID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	found := m.byPodUID[uid]
	delete(m.byPodUID, uid)
	if found != nil && found.server != nil {
		m.stopAsync(uid, found.server)
	}
}

func (m *dnsServerManager) stopAsync(uid types.UID, server *quoratepods.DNSServerProcess) {
	m.stopping.Go(func() {
		server.Stop()
		_ = os.RemoveAll(m.podDir(uid)) // Leftovers are removed with the sandbox.
	})
}

// recordStartResult stores the result of a start attempt. It stops the server if its pod was deleted or shutdown began in the meantime.
func (m *dnsServerManager) recordStartResult(uid types.UID, entry *podDNSServer, server *quoratepods.DNSServerProcess, startErr error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	entry.server, entry.startErr = server, startErr
	if server != nil && (m.shuttingDown || m.byPodUID[uid] != entry) {
		m.stopAsync(uid, server)
	}
}

func (m *dnsServerManager) podDir(uid types.UID) string { return filepath.Join(m.dir, string(uid)) }

// serverForPod returns the pod's DNS server, or nil if it has none.
func (m *dnsServerManager) serverForPod(uid types.UID) *quoratepods.DNSServerProcess {
	m.mu.Lock()
	defer m.mu.Unlock()
	if found := m.byPodUID[uid]; found != nil {
		return found.server
	}
	return nil
}

func (m *dnsServerManager) getOrCreateEntry(uid types.UID) *podDNSServer {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byPodUID[uid] == nil {
		m.byPodUID[uid] = &podDNSServer{}
	}
	return m.byPodUID[uid]
}

// readLog returns the log of the pod's DNS server, or the error that prevented it from starting.
func (m *dnsServerManager) readLog(uid types.UID) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if found := m.byPodUID[uid]; found != nil && found.startErr != nil {
		return found.startErr.Error() + "\n"
	}
	text, _ := os.ReadFile(filepath.Join(m.podDir(uid), quoratepods.LogFile)) // The file does not exist before the first start.
	return string(text)
}

var errNoQuorateBinary = errors.New("the sandbox cannot find a quorate binary to run this DNS server: run `make build` to build it next " +
	"to " +
	"the sandbox, or use `sandbox up --quorate PATH`")

// syncDNSServer updates the mounted files of a pod's DNS server, and starts the server if it is not running. The result failed means
// that the server has exited or cannot be started.
func (w *clusterWorker) syncDNSServer(ctx context.Context, pod *corev1.Pod, invocation quoratepods.DNSServerConfig) (ready, failed bool) {
	manager := w.session.simulator.dnsServers
	entry, server := manager.getOrCreateEntry(pod.UID), manager.serverForPod(pod.UID)
	isRunning := server != nil && server.ExitError() == nil
	if pod.DeletionTimestamp != nil {
		return false, false // The server is stopped when the pod is removed.
	}
	err := w.syncTokenAndSecretFiles(ctx, pod, invocation, entry, manager.podDir(pod.UID))
	if !isRunning && manager.now().Sub(entry.lastStartAttempt) >= dnsServerRestartDelay {
		entry.lastStartAttempt = manager.now()
		if err == nil {
			server, err = w.startDNSServer(ctx, pod, invocation, manager)
		}
		manager.recordStartResult(pod.UID, entry, server, err)
		isRunning = err == nil
	}
	if err != nil {
		w.session.simulator.log.Warn("cannot start or update a DNS server", "cluster", w.session.cluster.Name, "pod", pod.Name, "err", err)
	}
	return isRunning && server.IsReady(), !isRunning
}

// startDNSServer writes the server's kubeconfig and topology, and starts quorate.
func (w *clusterWorker) startDNSServer(ctx context.Context, pod *corev1.Pod, server quoratepods.DNSServerConfig,
	manager *dnsServerManager,
) (*quoratepods.DNSServerProcess, error) {
	if manager.quorateBinary == "" {
		return nil, errNoQuorateBinary
	}
	configMap, err := w.client.CoreV1().ConfigMaps(pod.Namespace).Get(ctx, server.Topology.ConfigMap, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("get the DNS server's topology: %w", err)
	}
	topology := configMap.Data[server.Topology.Key]
	home, err := quoratepods.FindLocalCluster(topology, server.Cluster)
	if err != nil {
		return nil, err
	}
	config, err := clientcmd.LoadFromFile(w.session.simulator.dir.KubeconfigFile())
	if err != nil {
		return nil, fmt.Errorf("find the API server of the DNS server's cluster: %w", err)
	}
	dir, podConfig := manager.podDir(pod.UID), clientcmdapi.NewConfig()
	podConfig.Clusters[home.Context] = config.Clusters[config.Contexts[w.session.cluster.Name].Cluster]
	podConfig.AuthInfos[home.Context] = &clientcmdapi.AuthInfo{TokenFile: filepath.Join(dir, quoratepods.TokenFile)}
	podConfig.Contexts[home.Context] = &clientcmdapi.Context{Cluster: home.Context, AuthInfo: home.Context}
	kubeconfig, err := clientcmd.Write(*podConfig)
	if err != nil {
		return nil, fmt.Errorf("encode the DNS server's kubeconfig: %w", err)
	}
	err = errors.Join(state.WriteFileAtomic(filepath.Join(dir, quoratepods.KubeconfigFile), kubeconfig),
		state.WriteFileAtomic(filepath.Join(dir, quoratepods.TopologyFile), []byte(topology)))
	if err != nil {
		return nil, err
	}
	cluster, key := w.session.cluster.Name, pod.Namespace+"/"+pod.Name
	return quoratepods.StartDNSServer(ctx, manager.quorateBinary, dir, server, home, func() {
		w.session.simulator.requeuePod(cluster,
			key)
	})
}

func (sim *Simulator) requeuePod(cluster, key string) {
	sim.mu.Lock()
	defer sim.mu.Unlock()
	if requeue := sim.requeueFuncs[cluster]; requeue != nil {
		requeue(key)
	}
}

// syncTokenAndSecretFiles writes the files that a kubelet keeps up to date in a running pod: the ServiceAccount token and the credentials
// for other clusters. The files of a deleted Secret are kept.
func (w *clusterWorker) syncTokenAndSecretFiles(ctx context.Context, pod *corev1.Pod, server quoratepods.DNSServerConfig,
	entry *podDNSServer, dir string,
) error {
	now := w.session.simulator.now()
	if now.Sub(entry.tokenIssuedAt) >= tokenRefreshInterval {
		token, err := w.requestServiceAccountToken(ctx, pod, server.ServiceAccount)
		if err == nil {
			err = state.WriteFileAtomic(filepath.Join(dir, quoratepods.TokenFile), []byte(token))
		}
		if err != nil {
			return err
		}
		entry.tokenIssuedAt = now
	}
	secret := w.session.getSecret(pod.Namespace, server.Secret)
	if secret == nil {
		return nil
	}
	credentials := filepath.Join(dir, quoratepods.CredentialsDir)
	existing, err := os.ReadDir(credentials)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("list the DNS server's credentials: %w", err)
	}
	for _, file := range existing {
		if _, inSecret := secret.Data[file.Name()]; !inSecret {
			_ = os.Remove(filepath.Join(credentials, file.Name())) // Retried on the next sync.
		}
	}
	for key, value := range secret.Data {
		path := filepath.Join(credentials, key)
		if previous, err := os.ReadFile(path); err == nil && string(previous) == string(value) {
			continue
		}
		if err := state.WriteFileAtomic(path, value); err != nil {
			return err
		}
	}
	return nil
}

// enqueueDNSPodsForSecret requeues the DNS server pods that mount the Secret. A real kubelet takes about a minute to propagate a change.
func (w *clusterWorker) enqueueDNSPodsForSecret(object any) {
	secret, ok := object.(*corev1.Secret)
	if !ok {
		return
	}
	pods, err := w.podLister.Pods(secret.Namespace).List(labels.Everything())
	if err != nil {
		return // Cache-backed listers never fail.
	}
	for _, pod := range pods {
		if server, found := quoratepods.FindDNSServer(pod); found && server.Secret == secret.Name {
			w.podQueue.Add(pod.Namespace + "/" + pod.Name)
		}
	}
}

// requestServiceAccountToken requests a token that is bound to the pod, as the kubelet does.
func (w *clusterWorker) requestServiceAccountToken(ctx context.Context, pod *corev1.Pod, account string) (string, error) {
	seconds := int64(tokenExpirationSeconds)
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
