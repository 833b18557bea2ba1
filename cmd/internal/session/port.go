package session

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/schedules"
)

// toEngineError translates a failed precondition and a denied request into the engine's errors.
func toEngineError(err error) error {
	switch {
	case errors.Is(err, kube.ErrObjectChanged):
		return fmt.Errorf("%w: %w", rollout.ErrConflict, err)
	case kube.IsDenied(err):
		return deniedError{err}
	}
	return err
}

// deniedError marks an error as rollout.ErrDenied without changing its text.
type deniedError struct{ error }

func (e deniedError) Unwrap() []error { return []error{e.error, rollout.ErrDenied} }

var (
	_ rollout.Observer            = observerPort{}
	_ rollout.ObjectWriter        = objectsPort{}
	_ rollout.StatefulSets        = statefulSetsPort{}
	_ rollout.Pods                = PodsPort{}
	_ rollout.StateConfigMaps     = stateConfigMapPort{}
	_ rollout.Leases              = leasesPort{}
	_ rollout.EvictionBlocker     = evictionsPort{}
	_ rollout.DNSCredentialIssuer = dnsCredentialsPort{}
)

func (w *Clusters) clientAndScope(name string) (*kube.Cluster, kube.Scope) {
	return w.ByName[name], w.Scopes[name]
}

type observerPort struct{ w *Clusters }

func (p observerPort) Observe(ctx context.Context, cluster string) (regions.ClusterState, error) {
	c, scope := p.w.clientAndScope(cluster)
	return c.Observe(ctx, scope)
}

func (p observerPort) Watch(ctx context.Context, cluster string) <-chan rollout.Snapshot {
	c, scope := p.w.clientAndScope(cluster)
	out := make(chan rollout.Snapshot)
	go func() {
		defer close(out)
		for s := range c.Watch(ctx, scope) {
			select {
			case out <- rollout.Snapshot{State: s.State, Err: s.Err}:
			case <-ctx.Done():
				return
			}
		}
	}()
	return out
}

type objectsPort struct{ w *Clusters }

func (p objectsPort) Apply(ctx context.Context, cluster string, object map[string]any, takeover rollout.FieldTakeover) error {
	c, scope := p.w.clientAndScope(cluster)
	var err error
	switch ref := planner.RefOf(object); {
	case ref.IsBuiltinKind("Namespace"):
		_, err = c.EnsureNamespace(ctx, object)
	case ref.IsBuiltinKind("StatefulSet"):
		_, err = c.ApplyStatefulSet(ctx, object, takeover.Managers...)
	default:
		_, err = c.Apply(ctx, object, kube.ApplyOptions{Manager: kube.ManagerQuorate, TakeOver: takeover.Equal, Force: takeover.Managers})
	}
	if err == nil && takeover.Equal {
		err = c.RemoveFieldManagers(ctx, planner.RefOf(object), scope.TakeFrom)
	}
	return toEngineError(err)
}

func (p objectsPort) Delete(ctx context.Context, cluster string, ref regions.ObjectRef) error {
	c, _ := p.w.clientAndScope(cluster)
	if schedules.IsNamespace(p.w.Topology.Metadata.Name, ref) {
		return toEngineError(p.w.deleteScheduleNamespace(ctx, cluster, ref.Name))
	}
	return toEngineError(c.DeleteForDeployment(ctx, ref, p.w.Topology.Metadata.Name))
}

type statefulSetsPort struct{ w *Clusters }

func (p statefulSetsPort) Install(ctx context.Context, cluster string, object map[string]any, partition int) error {
	c, _ := p.w.clientAndScope(cluster)
	return c.InstallStatefulSet(ctx, object, partition)
}

func (p statefulSetsPort) SetRollout(ctx context.Context, cluster, pool string, replicas, partition int, rv string) (string, error) {
	fields := kube.RolloutFields{Replicas: replicas, Partition: partition}
	c, scope := p.w.clientAndScope(cluster)
	version, err := c.SetRollout(ctx, scope.Namespace, pool, fields, rv)
	return version, toEngineError(err)
}

func (p statefulSetsPort) Release(ctx context.Context, cluster, pool string, replicas int, resourceVersion string) (string, error) {
	c, scope := p.w.clientAndScope(cluster)
	version, err := c.ReleasePartition(ctx, scope.Namespace, pool, replicas, resourceVersion)
	return version, toEngineError(err)
}

func (p statefulSetsPort) SwitchToOnDelete(ctx context.Context, cluster, pool, resourceVersion string) (string, error) {
	c, scope := p.w.clientAndScope(cluster)
	version, err := c.SwitchToOnDelete(ctx, scope.Namespace, pool, resourceVersion)
	return version, toEngineError(err)
}

// PodsPort gives the engine access to pods.
type PodsPort struct{ w *Clusters }

// Delete deletes a pod, if its UID and resourceVersion still match.
func (p PodsPort) Delete(ctx context.Context, cluster string, pod regions.PodState) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.DeletePod(ctx, scope.Namespace, pod.ID.Pod(), pod.UID, pod.ResourceVersion))
}

// Exec runs a command in a replica.
func (p PodsPort) Exec(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error) {
	if intercept := p.w.InterceptExec; intercept != nil {
		return intercept(ctx, id, argv, func() (rollout.ExecResult, error) { return p.execInPod(ctx, id, argv) })
	}
	return p.execInPod(ctx, id, argv)
}

func (p PodsPort) execInPod(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error) {
	c, scope := p.w.clientAndScope(id.Cluster)
	result, _, err := execDroppingShadowedFlags(ctx, c.Exec, p.w.Profile.EnvFlagConflict, kube.ExecRequest{
		Namespace: scope.Namespace, Pod: id.Pod(), Container: scope.Container, Argv: argv,
	})
	return rollout.ExecResult{Stdout: result.Stdout, Stderr: result.Stderr, ExitCode: result.ExitCode}, err
}

type dnsCredentialsPort struct{ w *Clusters }

func (p dnsCredentialsPort) Issue(ctx context.Context, cluster string, peers []string) error {
	_, err := p.w.issueDNSTokens(ctx, cluster, peers)
	return err
}

type stateConfigMapPort struct{ w *Clusters }

func (p stateConfigMapPort) Update(ctx context.Context, cluster string, edit func(*regions.StateConfigMap) error) error {
	c, scope := p.w.clientAndScope(cluster)
	return c.UpdateState(ctx, scope.Namespace, p.w.Topology.Metadata.Name, edit)
}
