package clusters

import (
	"fmt"
	"time"

	client "k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/cmd/sandbox/internal/credentials"
	"quorate.dev/quorate/cmd/sandbox/internal/kubernetes"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// requestTimeout applies to each request of `up`, `status` and `start`. client-go has no default timeout.
const requestTimeout = 10 * time.Second

func (m Manager) adminKubeconfig(cluster state.Cluster) (*clientcmdapi.Config, error) {
	return credentials.BuildKubeconfig(m.Dir.CredentialsDir(cluster.Name), kubernetes.AdminCertName, cluster.Name, apiServerURL(cluster))
}

// WriteKubeconfig writes one self-contained kubeconfig for all clusters. It creates missing credentials, so it can be called before the
// clusters are up.
func (m Manager) WriteKubeconfig(spec *state.Spec) error {
	return MergeKubeconfigs(m.Dir, spec, func(name string) (*clientcmdapi.Config, error) {
		cluster, err := spec.FindCluster(name)
		if err != nil {
			return nil, err
		}
		plane, err := m.controlPlaneConfig(spec, cluster)
		if err != nil {
			return nil, err
		}
		if err := m.writeControlPlaneFiles(plane); err != nil {
			return nil, err
		}
		return m.adminKubeconfig(cluster)
	})
}

// MergeKubeconfigs merges the kubeconfig of each cluster, from configOf, into the sandbox's kubeconfig. Each context, cluster entry and
// user is named after its cluster. The first cluster is the current context.
func MergeKubeconfigs(dir state.Dir, spec *state.Spec, configOf func(cluster string) (*clientcmdapi.Config, error)) error {
	merged := clientcmdapi.NewConfig()
	for _, cluster := range spec.Clusters {
		config, err := configOf(cluster.Name)
		if err != nil {
			return err
		}
		context, ok := config.Contexts[config.CurrentContext]
		if !ok {
			return fmt.Errorf("read the credentials of cluster %s: no current context", cluster.Name)
		}
		merged.Clusters[cluster.Name] = config.Clusters[context.Cluster]
		merged.AuthInfos[cluster.Name] = config.AuthInfos[context.AuthInfo]
		merged.Contexts[cluster.Name] = &clientcmdapi.Context{Cluster: cluster.Name, AuthInfo: cluster.Name}
	}
	merged.CurrentContext = spec.Clusters[0].Name
	data, err := clientcmd.Write(*merged)
	if err != nil {
		return fmt.Errorf("encode the kubeconfig of sandbox %s: %w", spec.Name, err)
	}
	return state.WriteFileAtomic(dir.KubeconfigFile(), data)
}

func (m Manager) newAdminClient(cluster state.Cluster) (*client.Clientset, error) {
	config, err := m.adminKubeconfig(cluster)
	if err != nil {
		return nil, err
	}
	return NewClient(cluster.Name, *config)
}

// NewClient returns a client without client-side rate limiting, which would slow down the cluster's startup.
func NewClient(cluster string, from clientcmdapi.Config) (*client.Clientset, error) {
	config, err := clientcmd.NewDefaultClientConfig(from, nil).ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("read the credentials of cluster %s: %w", cluster, err)
	}
	config.QPS = -1
	config.Timeout = requestTimeout
	clientset, err := client.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", config.Host, err)
	}
	return clientset, nil
}
