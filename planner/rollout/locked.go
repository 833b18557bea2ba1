package rollout

import (
	"context"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// locked lets writes through only while the run has the lock. All ports that write go through it from the moment the
// lock is taken, so no step can forget to ask.
type locked struct {
	ports Ports
	lock  *lock
}

// Each write asks for the lock just before it is sent.
var (
	_ Objects      = lockedObjects{}
	_ StatefulSets = lockedSets{}
	_ Pods         = lockedPods{}
	_ Records      = lockedRecords{}
	_ Evictions    = lockedEvictions{}
	_ Credentials  = lockedCredentials{}
	_ Certificates = lockedCertificates{}
	_ HandingOn    = lockedCertificates{}
	_ Faults       = lockedFaults{}
	_ Removal      = lockedRemoval{}
)

// writers returns the ports, with the lock checked before every write.
func (l locked) writers() Ports {
	p := l.ports
	p.Objects, p.StatefulSets, p.Pods, p.Records = lockedObjects{l}, lockedSets{l}, lockedPods{l}, lockedRecords{l}
	p.Evictions, p.Credentials, p.Faults, p.Removal = lockedEvictions{l}, lockedCredentials{l}, lockedFaults{l}, lockedRemoval{l}
	p.Certificates, p.HandingOn = lockedCertificates{l}, lockedCertificates{l}
	p.MemberLists, p.Volumes = lockedLists{l}, lockedVolumes{l}
	p.Disposal, p.Resizing = lockedDisposal{l}, lockedResizing{l}
	return p
}

type lockedObjects struct{ locked }

func (l lockedObjects) Apply(ctx context.Context, cluster string, object map[string]any, over Takeover) error {
	if err := l.lock.check(); err != nil {
		return err
	}
	return l.ports.Objects.Apply(ctx, cluster, object, over)
}

func (l lockedObjects) Delete(ctx context.Context, cluster string, ref regions.ObjectRef) error {
	if err := l.lock.check(); err != nil {
		return err
	}
	return l.ports.Objects.Delete(ctx, cluster, ref)
}

type lockedSets struct{ locked }

func (l lockedSets) Install(ctx context.Context, cluster string, object map[string]any, partition int) error {
	if err := l.lock.check(); err != nil {
		return err
	}
	return l.ports.StatefulSets.Install(ctx, cluster, object, partition)
}

func (l lockedSets) SetRollout(ctx context.Context, cluster, pool string, replicas, partition int, resourceVersion string) (string, error) {
	if err := l.lock.check(); err != nil {
		return "", err
	}
	return l.ports.StatefulSets.SetRollout(ctx, cluster, pool, replicas, partition, resourceVersion)
}

func (l lockedSets) Release(ctx context.Context, cluster, pool string, replicas int, resourceVersion string) (string, error) {
	if err := l.lock.check(); err != nil {
		return "", err
	}
	return l.ports.StatefulSets.Release(ctx, cluster, pool, replicas, resourceVersion)
}

type lockedPods struct{ locked }

func (l lockedPods) Delete(ctx context.Context, cluster string, pod regions.PodState) error {
	if err := l.lock.check(); err != nil {
		return err
	}
	return l.ports.Pods.Delete(ctx, cluster, pod)
}

// Exec may change the database, as init does.
func (l lockedPods) Exec(ctx context.Context, id regions.ReplicaID, argv []string) (ExecResult, error) {
	if err := l.lock.check(); err != nil {
		return ExecResult{}, err
	}
	return l.ports.Pods.Exec(ctx, id, argv)
}

type lockedRecords struct{ locked }

func (l lockedRecords) Update(ctx context.Context, cluster string, change func(*regions.Record) error) error {
	if err := l.lock.check(); err != nil {
		return err
	}
	return l.ports.Records.Update(ctx, cluster, func(r *regions.Record) error {
		if epoch := l.lock.epoch(); epoch > 0 {
			if regions.LaterEpoch(r.Epoch, epoch) {
				l.lock.end(fmt.Errorf("a newer run of quorate has taken over the state ConfigMap in %s", cluster))
				return l.lock.gone()
			}
			r.Epoch = epoch
		}
		return change(r)
	})
}

// lockedEvictions changes nothing once another run has taken the lock: by then that run may refuse evictions itself.
type lockedEvictions struct{ locked }

func (l lockedEvictions) Hold(ctx context.Context, cluster string) ([]regions.ReplicaID, error) {
	if err := l.lock.check(); err != nil {
		return nil, err
	}
	return l.ports.Evictions.Hold(ctx, cluster)
}

func (l lockedEvictions) Release(ctx context.Context, cluster string) error {
	if err := l.lock.check(); err != nil {
		return err
	}
	return l.ports.Evictions.Release(ctx, cluster)
}

type lockedCredentials struct{ locked }

func (l lockedCredentials) Issue(ctx context.Context, cluster string, peers []string) error {
	if err := l.lock.check(); err != nil {
		return err
	}
	return l.ports.Credentials.Issue(ctx, cluster, peers)
}

type lockedFaults struct{ locked }

func (l lockedFaults) Begin(ctx context.Context, cluster string, fault planner.Fault, replicas []regions.ReplicaID) error {
	if err := l.lock.check(); err != nil {
		return err
	}
	return l.ports.Faults.Begin(ctx, cluster, fault, replicas)
}

func (l lockedFaults) Cut(ctx context.Context, cluster string, fault planner.Fault, beyond []string) error {
	if err := l.lock.check(); err != nil {
		return err
	}
	return l.ports.Faults.Cut(ctx, cluster, fault, beyond)
}

// Renew needs the lock: without it the failure should end.
func (l lockedFaults) Renew(ctx context.Context, cluster string) error {
	if err := l.lock.check(); err != nil {
		return err
	}
	return l.ports.Faults.Renew(ctx, cluster)
}

// End does not need the lock: a run may always mend what it has broken.
func (l lockedFaults) End(ctx context.Context, cluster string) error {
	return l.ports.Faults.End(ctx, cluster)
}

type lockedRemoval struct{ locked }

func (l lockedRemoval) End(ctx context.Context, cluster string, set regions.StatefulSetState) error {
	if err := l.lock.check(); err != nil {
		return err
	}
	return l.ports.Removal.End(ctx, cluster, set)
}

func (l lockedRemoval) EraseClaim(ctx context.Context, cluster, name string) error {
	if err := l.lock.check(); err != nil {
		return err
	}
	return l.ports.Removal.EraseClaim(ctx, cluster, name)
}
