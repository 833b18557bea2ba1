package cli

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"

	"github.com/spf13/pflag"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/schedules"
)

// podFlags locate a deployment from one of its own pods, which has no topology file.
type podFlags struct {
	cluster string
	scope   kube.Scope
	// The defaults of these flags are those of the pod. Tests set them, to run the command as a local process.
	credentialsDir, profileDir string
}

func (p *podFlags) addPodFlags(flags *pflag.FlagSet) {
	flags.StringVar(&p.cluster, "cluster", "", "`name` of the cluster in which this pod runs")
	flags.StringVar(&p.scope.Namespace, "namespace", "", "the deployment's `namespace` in that cluster")
	flags.StringVar(&p.scope.Deployment, "deployment", "", "`name` of the deployment")
	flags.StringVar(&p.credentialsDir, "credentials", regions.CredentialsDir, "`directory` of the mounted tokens")
	flags.StringVar(&p.profileDir, "profile-dir", "/etc/quorate/profile", "`directory` of the mounted profile")
	_, _ = flags.MarkHidden("credentials"), flags.MarkHidden("profile-dir")
}

// requirePodFlags names the topology field that runs the command.
func (p *podFlags) requirePodFlags(field string) error {
	if p.cluster == "" || p.scope.Namespace == "" || p.scope.Deployment == "" {
		return failure.WithHint(failure.InvalidInput(errors.New("--cluster, --namespace and --deployment are required")),
			"set "+field+" in the topology, and run `quorate apply`")
	}
	return nil
}

// connectLocalCluster uses the pod's ServiceAccount or, with --kubeconfig, the context that is named after the cluster.
func (a *app) connectLocalCluster(cluster string, options kube.Options) (*kube.Cluster, error) {
	kubeconfig := a.settings.GetString("kubeconfig")
	if kubeconfig == "" {
		return kube.InCluster(cluster, options)
	}
	clusters, err := kube.Open(kubeconfig, map[string]string{cluster: cluster}, options)
	return clusters[cluster], err
}

func (c *jobCmd) newJob(task string) *session.Job {
	return &session.Job{
		Task: task, Name: c.env("QUORATE_JOB_NAME"), Cluster: c.cluster, Scope: c.scope, HelperImage: c.helperImage,
		Profile: os.DirFS(c.profileDir),
		Connect: func(options kube.Options) (*kube.Cluster, *kube.MountedCredentials, error) {
			return c.connect(task, options)
		},
	}
}

func (c *jobCmd) connect(task string, options kube.Options) (*kube.Cluster, *kube.MountedCredentials, error) {
	options.SkipDiagnostics = !c.needsDiagnostics
	local, err := c.connectLocalCluster(c.cluster, options)
	return local, kube.OpenMountedCredentials(filepath.Join(c.credentialsDir, task), nil, options), err
}

// renewTokens renews the tokens of every task whose Secret the pod mounts. A lost cluster is no failure; its tokens' expiry is reported.
func (c *jobCmd) renewTokens(ctx context.Context) error {
	tasks, err := os.ReadDir(c.credentialsDir)
	errs := make([]error, len(tasks))
	clusters := sync.OnceValue(func() []string { // a Secret may still have the token for a removed cluster
		recorded, err := c.session.ReadTopology(ctx)
		if err != nil {
			return nil // a token's expiry is reported anyway
		}
		return regions.ClusterNames(regions.WithoutRemovedClusters(recorded.Topology))
	})
	var group sync.WaitGroup
	for i, task := range tasks {
		group.Go(func() {
			local, peers, err := c.connect(task.Name(), kube.Options{Version: Version, Logger: c.log})
			if err != nil {
				errs[i] = err
				return
			}
			renewer := kube.NewTokenRenewer(local, peers, kube.TokenRenewalScope{
				Deployment: c.scope.Deployment, Namespace: schedules.Namespace(c.scope.Deployment), Now: c.now, Task: task.Name(),
			})
			err = renewer.RenewDueTokens(ctx)
			errs[i] = errors.Join(err, errors.Join(lists.Map(clusters(), renewer.Rejection)...))
		})
	}
	group.Wait()
	return withFallbackHint(errors.Join(append(errs, err)...), "run `quorate tokens renew`")
}
