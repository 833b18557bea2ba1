package kube

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/regions"
)

// mountedEvery is how often a directory of credentials is looked at. A mounted Secret changes when a link is swapped, and
// reading a few small files shows that as well as a watch would.
const mountedEvery = time.Second

// Mounted gives access to other clusters by the credentials in a directory, where a Secret is mounted that may appear and
// change while the process runs: a kubeconfig (regions.CredentialsKubeconfig) with a context for each cluster, of the same
// name, and a file with a token for each (regions.CredentialsToken). A token is read again as client-go does it, each
// minute and after a refusal.
type Mounted struct {
	dir  string
	opts Options

	mu       sync.Mutex
	clusters map[string]*mountedCluster

	renewed renewed
}

// mountedCluster is one cluster, opened with its present credentials.
type mountedCluster struct {
	cluster  *Cluster // nil: there is none yet
	err      error    // why the files cannot be used now
	digest   [sha256.Size]byte
	replaced chan struct{} // closed once another one has taken its place
}

// OpenMounted looks into the directory once. If credentials are missing there, or cannot be used, that is no error: Run
// looks again, and Cluster says what is wrong.
func OpenMounted(dir string, clusters []string, opts Options) *Mounted {
	m := &Mounted{dir: dir, opts: opts.withDefaults(), clusters: map[string]*mountedCluster{}}
	for _, name := range clusters {
		m.clusters[name] = &mountedCluster{replaced: make(chan struct{})}
	}
	m.look()
	return m
}

// Run looks at the directory every second until ctx is done.
func (m *Mounted) Run(ctx context.Context) {
	wait.UntilWithContext(ctx, func(context.Context) { m.look() }, mountedEvery)
}

// Cluster returns a cluster by its present credentials, and a channel that is closed once newer ones have taken their
// place. If there are none yet, the error says what is missing, and the channel is closed once there are. If credentials
// vanish or are damaged, the present ones stay in use, since they may work for a while.
func (m *Mounted) Cluster(name string) (*Cluster, <-chan struct{}, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	w, ok := m.clusters[name]
	switch {
	case !ok:
		return nil, nil, fmt.Errorf("cluster %s: internal error: this process was not configured to load credentials for this cluster. "+
			"Report this bug in quorate", name)
	case w.cluster == nil:
		return nil, w.replaced, w.err
	}
	return w.cluster, w.replaced, nil
}

func (m *Mounted) look() {
	m.followFiles()
	config, err := m.read()
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, present := range m.clusters {
		entry, entryErr := (*entry)(nil), err
		if err == nil {
			entry, entryErr = m.entryOf(config, name)
		}
		m.clusters[name] = m.next(name, present, entry, entryErr)
	}
}

// next returns what follows the present cluster, by what the files say now.
func (m *Mounted) next(name string, present *mountedCluster, e *entry, err error) *mountedCluster {
	if err == nil && present.cluster != nil && e.digest == present.digest {
		present.err = nil
		return present
	}
	var cluster *Cluster
	if err == nil {
		cluster, err = m.open(name, e)
	}
	if err != nil {
		err = fmt.Errorf("cluster %s: credentials in %s: %w", name, m.dir, err)
		if present.cluster != nil && (present.err == nil || present.err.Error() != err.Error()) {
			m.opts.Logger.Warn("failed to reload cluster credentials; keeping the current credentials", "cluster", name,
				"error", err)
		}
		present.err = err
		return present
	}
	m.opts.Logger.Info("loaded cluster credentials", "cluster", name)
	close(present.replaced)
	return &mountedCluster{cluster: cluster, digest: e.digest, replaced: make(chan struct{})}
}

func (m *Mounted) read() (*clientcmdapi.Config, error) {
	data, err := os.ReadFile(filepath.Join(m.dir, regions.CredentialsKubeconfig))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, errors.New("not issued yet: run `quorate apply` or `quorate dns credentials`")
	case err != nil:
		return nil, err
	}
	config, err := clientcmd.Load(data)
	if err != nil {
		return nil, errors.New("not a valid kubeconfig") // its text may contain what must not be shown
	}
	return config, nil
}

// entry is what a kubeconfig says about one cluster.
type entry struct {
	config *clientcmdapi.Config
	digest [sha256.Size]byte
}

// entryOf takes only the address of the cluster, how to verify it, and the token in the directory: anything else that a
// kubeconfig may name, such as programs to run, is not for this process.
func (m *Mounted) entryOf(config *clientcmdapi.Config, name string) (*entry, error) {
	named, ok := config.Contexts[name]
	if !ok || config.Clusters[named.Cluster] == nil {
		return nil, errors.New("the kubeconfig has no context for this cluster")
	}
	server := config.Clusters[named.Cluster]
	token := m.tokenFile(name)
	if info, err := os.Stat(token); err != nil || info.Size() == 0 {
		return nil, fmt.Errorf("no token found in %s", filepath.Base(token))
	}
	out := clientcmdapi.NewConfig()
	out.Clusters[name] = &clientcmdapi.Cluster{
		Server: server.Server, TLSServerName: server.TLSServerName, CertificateAuthorityData: server.CertificateAuthorityData,
	}
	out.AuthInfos[name] = &clientcmdapi.AuthInfo{TokenFile: token}
	out.Contexts[name] = &clientcmdapi.Context{Cluster: name, AuthInfo: name}
	encoded, err := json.Marshal(out.Clusters[name])
	if err != nil {
		return nil, fmt.Errorf("cannot encode the kubeconfig entry: %w", err)
	}
	return &entry{config: out, digest: sha256.Sum256(encoded)}, nil
}

func (m *Mounted) open(name string, e *entry) (*Cluster, error) {
	config, err := clientcmd.NewNonInteractiveClientConfig(*e.config, name, &clientcmd.ConfigOverrides{}, nil).ClientConfig()
	if err != nil {
		return nil, err
	}
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return bearer{next, &m.renewed, name} })
	return watchful(config, name, m.opts)
}
