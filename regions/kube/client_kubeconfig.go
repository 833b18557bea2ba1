package kube

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	multierror "github.com/hashicorp/go-multierror"
	_ "k8s.io/client-go/plugin/pkg/client/auth" // registers the auth-provider plugins, as kubectl does
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const defaultRequestTimeout = 15 * time.Second

// defaultConnectTimeout allows for two lost SYNs, which the kernel retransmits after 1 s and 3 s. Every command waits this long for a
// region that drops packets.
const defaultConnectTimeout = 5 * time.Second

// Options configures the cluster clients.
type Options struct {
	// Version is quorate's version, for the user agent quorate/<version>.
	Version string
	// Logger receives each API server warning once, and client-go's messages at level Debug. Nil discards them.
	Logger *slog.Logger
	// RequestTimeout limits each request, including its retries. The default is 15 s.
	RequestTimeout time.Duration
	// ConnectTimeout limits connecting to an API server. The default is 5 s.
	ConnectTimeout time.Duration
	// Random provides the key for masking Secret values. The default is crypto/rand.
	Random io.Reader
	// NonInteractive keeps credential plugins from reading standard input.
	NonInteractive bool
	// SkipDiagnostics makes Observe omit the optional reads that only plans and detailed messages need: other namespaces, the sandbox
	// marker, PVs, Events and the list of ServiceAccounts.
	SkipDiagnostics bool
	// ExecGuard, if set, must authorize every command that Exec or Attach sends to a pod.
	ExecGuard ExecGuard
	// Resolver resolves the host names of load balancers. The default is net.DefaultResolver.
	Resolver HostResolver
	// Transport, if set, wraps the transport of all requests.
	Transport TransportWrapper
}

// TransportWrapper intercepts the requests to an API server, after their credentials were obtained.
type TransportWrapper interface {
	WrapTransport(next http.RoundTripper) http.RoundTripper
}

// ExecGuard decides whether commands and HTTP checks may run in the pods of a cluster.
type ExecGuard interface {
	AuthorizeExec(ctx context.Context, cluster string) error
}

// withKubeconfigHint adds the likely cause to an error of client-go's loader, if that is the encoding of a file, a Markdown code fence or
// an invisible character. Kubeconfigs are never converted: quorate accepts the same files as kubectl.
func withKubeconfigHint(err error, files []string) error {
	for _, file := range files {
		info, statErr := os.Stat(file)
		if statErr != nil || !info.Mode().IsRegular() { // a pipe cannot be read twice
			continue
		}
		data, _ := os.ReadFile(file) // the loader has reported an unreadable file
		if _, loadErr := parseKubeconfig(data); loadErr == nil {
			continue
		}
		if found, ok := load.DiagnoseText(texts.Decode(data), 0); ok {
			return fmt.Errorf("%w; %s: %w", err, file, found)
		}
		if texts.IsUTF16(data) {
			return fmt.Errorf("%w; %s is encoded as UTF-16: save it as UTF-8", err, file)
		}
	}
	return err
}

// Open creates a client for every cluster, without connecting. contexts maps cluster names to kubeconfig contexts. An empty path selects
// KUBECONFIG or ~/.kube/config. The kubeconfig is never written. All problems are reported together.
func Open(kubeconfig string, contexts map[string]string, opts Options) (map[string]*Cluster, error) {
	opts = opts.withDefaults()
	raw, source, err := loadKubeconfig(kubeconfig)
	if err != nil {
		return nil, err
	}
	masker, err := newSecretMasker(opts.Random)
	if err != nil {
		return nil, err
	}
	clusters := make(map[string]*Cluster, len(contexts))
	var problems *multierror.Error
	for _, name := range slices.Sorted(maps.Keys(contexts)) {
		cluster, err := openKubeconfigContext(*raw, name, contexts[name], opts)
		if err != nil {
			problems = multierror.Append(problems,
				fmt.Errorf("cluster %s: kubeconfig %s: context %q: %w", name, source, contexts[name], err))
			continue
		}
		cluster.masker = masker
		clusters[name] = cluster
	}
	if problems != nil {
		problems.ErrorFormat = regions.FormatErrors
	}
	return clusters, problems.ErrorOrNil()
}

// missingFiles returns the files that do not exist, which client-go skips silently.
func missingFiles(files []string) []string {
	return slices.DeleteFunc(slices.Clone(files), func(file string) bool {
		_, err := os.Stat(file)
		return !errors.Is(err, fs.ErrNotExist)
	})
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	o.RequestTimeout = cmp.Or(o.RequestTimeout, defaultRequestTimeout)
	o.ConnectTimeout = cmp.Or(o.ConnectTimeout, defaultConnectTimeout)
	if o.Random == nil {
		o.Random = rand.Reader
	}
	if o.Resolver == nil {
		o.Resolver = net.DefaultResolver
	}
	return o
}

func openKubeconfigContext(raw clientcmdapi.Config, name, contextName string, opts Options) (*Cluster, error) {
	if _, ok := raw.Contexts[contextName]; !ok {
		return nil, fmt.Errorf("no such context; available contexts: %s", formatTruncatedList(slices.Sorted(maps.Keys(raw.Contexts))))
	}
	if err := rejectRedactedKubeconfig(raw, raw.Contexts[contextName]); err != nil {
		return nil, err
	}
	entry := raw.Clusters[raw.Contexts[contextName].Cluster]
	// Without a ConfigAccess, auth providers cannot write refreshed tokens to the file.
	config, err := clientcmd.NewNonInteractiveClientConfig(raw, contextName, &clientcmd.ConfigOverrides{}, nil).ClientConfig()
	if err != nil {
		return nil, withoutURLCredentials(err, entry)
	}
	if opts.NonInteractive && config.ExecProvider != nil {
		config.ExecProvider.StdinUnavailable, config.ExecProvider.StdinUnavailableMessage = true, "quorate does not prompt for this cluster"
	}
	cluster := newCluster(config, name, opts)
	cluster.kubeconfigEntry, cluster.kubeconfigEntryName = entry, raw.Contexts[contextName].Cluster
	return cluster, withoutURLCredentials(cluster.initClients(), entry)
}

func formatTruncatedList(names []string) string {
	const limit = 12
	switch {
	case len(names) == 0:
		return "none"
	case len(names) > limit:
		return fmt.Sprintf("%s and %d more", strings.Join(names[:limit], ", "), len(names)-limit)
	}
	return strings.Join(names, ", ")
}
