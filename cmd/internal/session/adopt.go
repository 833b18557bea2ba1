package session

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-multierror"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/dns/stub"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/adopt"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/load"
)

// ReadExistingObjects reads the objects in each cluster's namespace, in parallel. The error names every cluster that failed.
func (s *Session) ReadExistingObjects(ctx context.Context, clusters []adopt.Cluster) error {
	return s.forEachCluster(clusters, func(c *adopt.Cluster, opened *kube.Cluster) error {
		existing, err := opened.ReadNamespaceObjects(ctx, c.Namespace)
		c.Objects, c.Pods, c.NodeZones, c.Domain = existing.Objects, existing.Pods, existing.Zones, readClusterDomain(ctx, opened)
		if err != nil {
			return err
		}
		c.CronJobs, err = opened.CronJobs(ctx, c.Namespace)
		if _, c.CronJobsForbidden = errors.AsType[*kube.Forbidden](err); c.CronJobsForbidden {
			return nil
		}
		return err
	})
}

// openClusterClients creates clients for clusters that are not in a topology yet.
func (s *Session) openClusterClients(clusters []adopt.Cluster) (map[string]*kube.Cluster, error) {
	contexts := map[string]string{}
	for _, c := range clusters {
		contexts[c.Name] = c.Context
	}
	opened, err := kube.Open(s.Kubeconfig, contexts, kube.Options{Version: s.Version, Logger: s.Log})
	if err != nil {
		return nil, failure.InvalidInput(err)
	}
	return opened, nil
}

// forEachCluster queries all clusters in parallel and joins their errors.
func (s *Session) forEachCluster(clusters []adopt.Cluster, query func(*adopt.Cluster, *kube.Cluster) error) error {
	opened, err := s.openClusterClients(clusters)
	if err != nil {
		return err
	}
	errs := make([]error, len(clusters))
	var group sync.WaitGroup
	for i := range clusters {
		group.Go(func() { errs[i] = query(&clusters[i], opened[clusters[i].Name]) })
	}
	group.Wait()
	var all *multierror.Error
	for _, err := range errs {
		all = multierror.Append(all, err)
	}
	return all.ErrorOrNil()
}

// readClusterDomain returns the cluster domain from the CoreDNS configuration, or "" if it is missing or unreadable.
func readClusterDomain(ctx context.Context, c *kube.Cluster) string {
	config, err := c.ReadSystemConfigMap(ctx, "coredns")
	if err != nil {
		return ""
	}
	return stub.ClusterDomain(config.Data["Corefile"])
}

// DiagnoseProfileHooks explains why the profile's commands fail in a database that is being adopted: its container may lack the client or
// a client certificate. It returns "" if they work, or if the database binary is the client and needs no certificate.
func (s *Session) DiagnoseProfileHooks(ctx context.Context, clusters []adopt.Cluster, topology []byte) string {
	t, problems := load.Parse(topology, "topology.yaml")
	if len(problems.Errors()) > 0 || t.Spec.TLS.Mode != regions.TLSSecret && !t.UsesMemberList() {
		return ""
	}
	profile, err := kustomize.ProfileOf(t)
	if err != nil || profile.Hooks.ClusterID == nil {
		return ""
	}
	id := firstReadyReplica(clusters[0], t.Pools(t.OrderedClusters()[0])[0])
	opened, err := s.openClusterClients(clusters[:1])
	if err != nil {
		return ""
	}
	return tryReadOnlyHooks(ctx, opened[id.Cluster].Exec, t, profile, id)
}

// tryReadOnlyHooks runs the profile's read-only commands in a replica and describes the first failure.
func tryReadOnlyHooks(ctx context.Context, exec execFunc, t *regions.Topology, profile profiles.Profile, id regions.ReplicaID) string {
	cluster, _ := t.ClusterByName(id.Cluster)
	queries := []*profiles.Hook{profile.Hooks.ClusterID}
	if t.UsesMemberList() && profile.Hooks.QuorumRead != nil { // reading the cluster ID needs no login, but reading data may
		queries = append(queries, profile.Hooks.QuorumRead)
	}
	for _, hook := range queries {
		ctx, cancel := context.WithTimeout(ctx, profile.Hooks.ClusterID.TimeoutDuration())
		result, _, err := execDroppingShadowedFlags(ctx, exec, profile.EnvFlagConflict, kube.ExecRequest{
			Namespace: cluster.Namespace, Pod: id.Pod(), Container: cmp.Or(t.Spec.Container, profile.Container),
			Argv: hook.Command(planner.Hostname(t, id), profile.SeedPort),
		})
		cancel()
		if why := describeHookFailure(t, id, profiles.ProgramName(hook.Argv), result, err); why != "" {
			return why
		}
	}
	return ""
}

// firstReadyReplica falls back to ordinal 0 if no replica of the pool is ready.
func firstReadyReplica(c adopt.Cluster, pool regions.PoolSize) regions.ReplicaID {
	for ordinal := range pool.Replicas {
		id := regions.ReplicaID{Cluster: c.Name, Pool: pool.Name, Ordinal: ordinal}
		if slices.ContainsFunc(c.Pods, func(object map[string]any) bool {
			var pod corev1.Pod
			return runtime.DefaultUnstructuredConverter.FromUnstructured(object, &pod) == nil && pod.Name == id.Pod() &&
				slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
					return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
				})
		}) {
			return id
		}
	}
	return regions.ReplicaID{Cluster: c.Name, Pool: pool.Name}
}

// describeHookFailure returns "" if the command succeeded.
func describeHookFailure(t *regions.Topology, id regions.ReplicaID, program string, result kube.ExecResult, err error) string {
	output := strings.TrimSpace(result.Stderr + result.Stdout)
	last := output[strings.LastIndexByte(output, '\n')+1:]
	switch {
	case err == nil && result.ExitCode == 0:
		return ""
	case err != nil:
		return "cannot run " + program + " in pod " + id.String() + ": " + err.Error() + ". The container must include that program"
	case t.Spec.TLS.Files != nil:
		return "a database command in pod " + id.String() + " failed with client certificate " + t.Spec.TLS.Files.Cert + ": " + last
	case t.Secure():
		return "authentication with the certificates in " + t.CertificatesDirectory() + " of pod " + id.String() + " failed: " + last +
			". To add a client certificate to that directory, see `quorate explain guides/adopting`"
	}
	return "a database command failed in pod " + id.String() + ": " + last + ". Inside the pod, " + program + " must be able to connect " +
		"to 127.0.0.1 without authentication"
}

// ObserveForAdoption loads the generated topology and observes its clusters, treating the fields of the given field managers as adoptable.
func (s *Session) ObserveForAdoption(ctx context.Context, managers []string) (*Clusters, []planner.Observation, error) {
	return s.LoadAndObserve(ctx, true, func(w *Clusters) {
		for name, scope := range w.Scopes {
			scope.TakeFrom = managers
			w.Scopes[name] = scope
		}
	})
}
