package rollout

import (
	"context"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// locked allows writes only while the run holds the lock, so that no step can forget to check. Withdrawal and Retention are not wrapped:
// their callers check the lock.
type locked struct {
	ports Ports
	lock  *lock
}

// withLock sends a write only if the run holds the deployment lock. Every writing port goes through it (TestEveryWriteChecksTheLock).
func withLock[T any](l *lock, write func() (T, error)) (none T, _ error) {
	if err := l.check(); err != nil {
		return none, err
	}
	return write()
}

// write is withLock for a write that returns only an error.
func (l locked) write(send func() error) error {
	_, err := withLock(l.lock, func() (struct{}, error) { return struct{}{}, send() })
	return err
}

func (l locked) writers() Ports {
	p := l.ports
	p.Objects, p.StatefulSets, p.Pods, p.Records = lockedObjects{l}, lockedSets{l}, lockedPods{l}, lockedRecords{l}
	p.Evictions, p.Credentials, p.Faults, p.Removal = lockedEvictions{l}, lockedCredentials{l}, lockedFaults{l}, lockedRemoval{l}
	p.Certificates, p.HandingOn = lockedCertificates{l}, lockedCertificates{l}
	p.MemberLists, p.Volumes = lockedLists{l}, lockedVolumes{l}
	p.Disposal, p.Resizing, p.Withdrawal = lockedDisposal{l}, lockedResizing{l}, lockedWithdrawal{l}
	if p.Retention != nil { // steps test this port for nil
		p.Retention = lockedRetention{l}
	}
	return p
}

type lockedObjects struct{ locked }

func (l lockedObjects) Apply(ctx context.Context, cluster string, object map[string]any, over Takeover) error {
	return l.write(func() error { return l.ports.Objects.Apply(ctx, cluster, object, over) })
}

func (l lockedObjects) Delete(ctx context.Context, cluster string, ref regions.ObjectRef) error {
	return l.write(func() error { return l.ports.Objects.Delete(ctx, cluster, ref) })
}

type lockedSets struct{ locked }

func (l lockedSets) Install(ctx context.Context, cluster string, object map[string]any, partition int) error {
	return l.write(func() error { return l.ports.StatefulSets.Install(ctx, cluster, object, partition) })
}

func (l lockedSets) SetRollout(ctx context.Context, cluster, pool string, replicas, partition int, resourceVersion string) (string, error) {
	return withLock(l.lock, func() (string, error) {
		return l.ports.StatefulSets.SetRollout(ctx, cluster, pool, replicas, partition, resourceVersion)
	})
}

func (l lockedSets) Release(ctx context.Context, cluster, pool string, replicas int, resourceVersion string) (string, error) {
	return withLock(l.lock, func() (string, error) {
		return l.ports.StatefulSets.Release(ctx, cluster, pool, replicas, resourceVersion)
	})
}

type lockedPods struct{ locked }

func (l lockedPods) Delete(ctx context.Context, cluster string, pod regions.PodState) error {
	return l.write(func() error { return l.ports.Pods.Delete(ctx, cluster, pod) })
}

// Exec needs the lock because a command may change the database.
func (l lockedPods) Exec(ctx context.Context, id regions.ReplicaID, argv []string) (ExecResult, error) {
	return withLock(l.lock, func() (ExecResult, error) { return l.ports.Pods.Exec(ctx, id, argv) })
}

type lockedRecords struct{ locked }

func (l lockedRecords) Update(ctx context.Context, cluster string, change func(*regions.Record) error) error {
	fenced := func(r *regions.Record) error {
		if epoch := l.lock.epoch(); epoch > 0 {
			if regions.LaterEpoch(r.Epoch, epoch) {
				l.lock.end(fmt.Errorf("a newer run of quorate has taken over the state ConfigMap in %s", cluster))
				return l.lock.gone()
			}
			r.Epoch = epoch
		}
		return change(r)
	}
	return l.write(func() error { return l.ports.Records.Update(ctx, cluster, fenced) })
}

// lockedEvictions writes nothing after the lock is lost, because the new holder may be blocking evictions itself.
type lockedEvictions struct{ locked }

func (l lockedEvictions) Hold(ctx context.Context, cluster string) ([]regions.ReplicaID, error) {
	return withLock(l.lock, func() ([]regions.ReplicaID, error) { return l.ports.Evictions.Hold(ctx, cluster) })
}

func (l lockedEvictions) Release(ctx context.Context, cluster string) error {
	return l.write(func() error { return l.ports.Evictions.Release(ctx, cluster) })
}

type lockedCredentials struct{ locked }

func (l lockedCredentials) Issue(ctx context.Context, cluster string, peers []string) error {
	return l.write(func() error { return l.ports.Credentials.Issue(ctx, cluster, peers) })
}

type lockedFaults struct{ locked }

func (l lockedFaults) Begin(ctx context.Context, cluster string, fault planner.Fault, replicas []regions.ReplicaID) error {
	return l.write(func() error { return l.ports.Faults.Begin(ctx, cluster, fault, replicas) })
}

func (l lockedFaults) Cut(ctx context.Context, cluster string, fault planner.Fault, beyond []string) error {
	return l.write(func() error { return l.ports.Faults.Cut(ctx, cluster, fault, beyond) })
}

// Renew needs the lock: without it, the failure should expire.
func (l lockedFaults) Renew(ctx context.Context, cluster string) error {
	return l.write(func() error { return l.ports.Faults.Renew(ctx, cluster) })
}

// End does not need the lock: a run may always revert its own failure.
func (l lockedFaults) End(ctx context.Context, cluster string) error {
	return l.ports.Faults.End(ctx, cluster)
}

type lockedRemoval struct{ locked }

func (l lockedRemoval) End(ctx context.Context, cluster string, set regions.StatefulSetState) error {
	return l.write(func() error { return l.ports.Removal.End(ctx, cluster, set) })
}

func (l lockedRemoval) EraseClaim(ctx context.Context, cluster, name string) error {
	return l.write(func() error { return l.ports.Removal.EraseClaim(ctx, cluster, name) })
}

type lockedCertificates struct{ locked }

func (l lockedCertificates) Trust(ctx context.Context, cluster string, given regions.CertificatesState) error {
	return l.write(func() error { return l.ports.HandingOn.Trust(ctx, cluster, given) })
}

func (l lockedCertificates) HandOn(ctx context.Context, cluster string, given regions.CertificatesState) error {
	return l.write(func() error { return l.ports.HandingOn.HandOn(ctx, cluster, given) })
}

func (l lockedCertificates) EraseIssued(ctx context.Context, cluster, name string) (string, error) {
	return withLock(l.lock, func() (string, error) { return l.ports.HandingOn.EraseIssued(ctx, cluster, name) })
}

func (l lockedCertificates) Issue(ctx context.Context, cluster string, generation int) error {
	return l.write(func() error { return l.ports.Certificates.Issue(ctx, cluster, generation) })
}

func (l lockedCertificates) Shown(ctx context.Context, id regions.ReplicaID, state regions.CertificatesState) (bool, error) {
	return l.ports.Certificates.Shown(ctx, id, state)
}

type lockedLists struct{ locked }

func (l lockedLists) Write(ctx context.Context, cluster string, list regions.MemberList) error {
	return l.write(func() error { return l.ports.MemberLists.Write(ctx, cluster, list) })
}

type lockedVolumes struct{ locked }

func (l lockedVolumes) Retain(ctx context.Context, cluster string, disk regions.GivenUp) error {
	return l.write(func() error { return l.ports.Volumes.Retain(ctx, cluster, disk) })
}

func (l lockedVolumes) GiveUp(ctx context.Context, cluster string, disk regions.GivenUp) error {
	return l.write(func() error { return l.ports.Volumes.GiveUp(ctx, cluster, disk) })
}

func (l lockedVolumes) Keep(ctx context.Context, cluster string, disk regions.GivenUp) error {
	return l.write(func() error { return l.ports.Volumes.Keep(ctx, cluster, disk) })
}

type lockedResizing struct{ locked }

func (l lockedResizing) Grow(ctx context.Context, cluster string, claim regions.ClaimState, size string) error {
	return l.write(func() error { return l.ports.Resizing.Grow(ctx, cluster, claim, size) })
}

func (l lockedResizing) Orphan(ctx context.Context, cluster string, set regions.StatefulSetState) error {
	return l.write(func() error { return l.ports.Resizing.Orphan(ctx, cluster, set) })
}

type lockedDisposal struct{ locked }

func (l lockedDisposal) Discard(ctx context.Context, cluster string, disk regions.GivenUp) (regions.Remains, error) {
	return withLock(l.lock, func() (regions.Remains, error) { return l.ports.Disposal.Discard(ctx, cluster, disk) })
}

type lockedRetention struct{ locked }

func (l lockedRetention) Find(ctx context.Context, cluster string) (regions.ClusterState, error) {
	return l.ports.Retention.Find(ctx, cluster)
}

func (l lockedRetention) Restore(ctx context.Context, cluster string, disk regions.GivenUp) (bool, error) {
	return withLock(l.lock, func() (bool, error) { return l.ports.Retention.Restore(ctx, cluster, disk) })
}

type lockedWithdrawal struct{ locked }

func (l lockedWithdrawal) EndAuthority(ctx context.Context, cluster string) ([]string, error) {
	return withLock(l.lock, func() ([]string, error) { return l.ports.Withdrawal.EndAuthority(ctx, cluster) })
}

func (l lockedWithdrawal) EndLeases(ctx context.Context, cluster, holder string) ([]string, error) {
	return withLock(l.lock, func() ([]string, error) { return l.ports.Withdrawal.EndLeases(ctx, cluster, holder) })
}

func (l lockedWithdrawal) EndAccess(ctx context.Context, cluster, leaver string) ([]string, error) {
	return withLock(l.lock, func() ([]string, error) { return l.ports.Withdrawal.EndAccess(ctx, cluster, leaver) })
}
