package rollout

import (
	"context"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/dbimport"
	"quorate.dev/quorate/regions"
)

// lockCheckedPorts allows writes only while the run holds the lock, so that no step can forget to check.
type lockCheckedPorts struct {
	ports Ports
	lock  *deploymentLock
}

// withLock sends a write only if the run holds the deployment lock. Every writing port goes through it (TestEveryWriteChecksTheLock).
func withLock[T any](l *deploymentLock, write func() (T, error)) (none T, _ error) {
	if err := l.checkHeld(); err != nil {
		return none, err
	}
	return write()
}

// write is withLock for a write that returns only an error.
func (l lockCheckedPorts) write(send func() error) error {
	_, err := withLock(l.lock, func() (struct{}, error) { return struct{}{}, send() })
	return err
}

func (l lockCheckedPorts) wrapWriters() Ports {
	p := l.ports
	p.Objects, p.StatefulSets, p.Pods, p.State = lockCheckedObjects{l}, lockCheckedStatefulSets{l}, lockCheckedPods{l},
		lockCheckedStateConfigMaps{l}
	p.Evictions, p.Credentials, p.Faults, p.Destroyer = lockCheckedEvictions{l}, lockCheckedCredentials{l}, lockCheckedFaults{l},
		lockCheckedDestroyer{l}
	p.Certificates, p.Distributor = lockCheckedCertificates{l}, lockCheckedCertificates{l}
	p.MemberLists, p.Volumes = lockCheckedMemberLists{l}, lockCheckedVolumeRetainer{l}
	p.Discarder, p.Expander, p.Cleaner = lockCheckedVolumeDiscarder{l}, lockCheckedVolumeExpander{l}, lockCheckedClusterCleaner{l}
	p.Workspaces, p.Attacher = lockCheckedWorkspaces{l}, lockCheckedAttacher{l}
	p.Services, p.Hairpin = lockCheckedLoadBalancers{l}, lockCheckedLoadBalancers{l}
	p.Secrets, p.Accounts = lockCheckedSecrets{p.Secrets, l}, lockCheckedAccounts{p.Accounts, l}
	p.Strategies, p.Imports, p.Webhooks = lockCheckedStatefulSets{l}, lockCheckedImports{l}, lockCheckedWebhooks{l}
	p.Images, p.Retention = lockCheckedImages{l}, lockCheckedRetainedPVs{l}
	return p
}

type lockCheckedSecrets struct {
	GeneratedSecrets
	lockCheckedPorts
}

func (l lockCheckedSecrets) WriteSecret(ctx context.Context, cluster string, data map[string]string) error {
	return l.write(func() error { return l.ports.Secrets.WriteSecret(ctx, cluster, data) })
}

type lockCheckedImports struct{ lockCheckedPorts }

func (l lockCheckedImports) PollImport(ctx context.Context, request dbimport.Request) (archive.Job, error) {
	return withLock(l.lock, func() (archive.Job, error) { return l.ports.Imports.PollImport(ctx, request) })
}

type lockCheckedWebhooks struct{ lockCheckedPorts }

func (l lockCheckedWebhooks) IssueScheduleTokens(ctx context.Context, cluster string, tasks, peers []string) error {
	return l.write(func() error { return l.ports.Webhooks.IssueScheduleTokens(ctx, cluster, tasks, peers) })
}

func (l lockCheckedWebhooks) IssueWebhookCredentials(ctx context.Context, cluster string, peers []string) error {
	return l.write(func() error { return l.ports.Webhooks.IssueWebhookCredentials(ctx, cluster, peers) })
}

type lockCheckedImages struct{ lockCheckedPorts }

func (l lockCheckedImages) RunInImage(ctx context.Context, run ImageRun, waiting func(string)) (ExecResult, error) {
	return withLock(l.lock, func() (ExecResult, error) { return l.ports.Images.RunInImage(ctx, run, waiting) })
}

type lockCheckedObjects struct{ lockCheckedPorts }

func (l lockCheckedObjects) Apply(ctx context.Context, cluster string, object map[string]any, takeover FieldTakeover) error {
	return l.write(func() error { return l.ports.Objects.Apply(ctx, cluster, object, takeover) })
}

func (l lockCheckedObjects) Delete(ctx context.Context, cluster string, ref regions.ObjectRef) error {
	return l.write(func() error { return l.ports.Objects.Delete(ctx, cluster, ref) })
}

type lockCheckedStatefulSets struct{ lockCheckedPorts }

func (l lockCheckedStatefulSets) Install(ctx context.Context, cluster string, object map[string]any, partition int) error {
	return l.write(func() error { return l.ports.StatefulSets.Install(ctx, cluster, object, partition) })
}

func (l lockCheckedStatefulSets) SetRollout(ctx context.Context, cluster, pool string, replicas, partition int,
	resourceVersion string,
) (string, error) {
	return withLock(l.lock, func() (string, error) {
		return l.ports.StatefulSets.SetRollout(ctx, cluster, pool, replicas, partition, resourceVersion)
	})
}

func (l lockCheckedStatefulSets) Release(ctx context.Context, cluster, pool string, replicas int, resourceVersion string) (string, error) {
	return withLock(l.lock, func() (string, error) {
		return l.ports.StatefulSets.Release(ctx, cluster, pool, replicas, resourceVersion)
	})
}

func (l lockCheckedStatefulSets) SwitchToOnDelete(ctx context.Context, cluster, pool, resourceVersion string) (string, error) {
	return withLock(l.lock, func() (string, error) {
		return l.ports.Strategies.SwitchToOnDelete(ctx, cluster, pool, resourceVersion)
	})
}

type lockCheckedPods struct{ lockCheckedPorts }

func (l lockCheckedPods) Delete(ctx context.Context, cluster string, pod regions.PodState) error {
	return l.write(func() error { return l.ports.Pods.Delete(ctx, cluster, pod) })
}

// Exec needs the lock because a command may change the database.
func (l lockCheckedPods) Exec(ctx context.Context, id regions.ReplicaID, argv []string) (ExecResult, error) {
	return withLock(l.lock, func() (ExecResult, error) { return l.ports.Pods.Exec(ctx, id, argv) })
}

type lockCheckedStateConfigMaps struct{ lockCheckedPorts }

func (l lockCheckedStateConfigMaps) Update(ctx context.Context, cluster string, change func(*regions.StateConfigMap) error) error {
	fenced := func(r *regions.StateConfigMap) error {
		if epoch := l.lock.currentEpoch(); epoch > 0 {
			if regions.IsLaterEpoch(r.Epoch, epoch) {
				l.lock.markLost(fmt.Errorf("a newer run of quorate has taken over the state ConfigMap in %s", cluster))
				return l.lock.checkNotLost()
			}
			r.Epoch = epoch
		}
		return change(r)
	}
	return l.write(func() error { return l.ports.State.Update(ctx, cluster, fenced) })
}

// lockCheckedEvictions writes nothing after the lock is lost, because the new holder may be blocking evictions itself.
type lockCheckedEvictions struct{ lockCheckedPorts }

func (l lockCheckedEvictions) Block(ctx context.Context, cluster string) ([]regions.ReplicaID, error) {
	return withLock(l.lock, func() ([]regions.ReplicaID, error) { return l.ports.Evictions.Block(ctx, cluster) })
}

func (l lockCheckedEvictions) Release(ctx context.Context, cluster string) error {
	return l.write(func() error { return l.ports.Evictions.Release(ctx, cluster) })
}

type lockCheckedCredentials struct{ lockCheckedPorts }

func (l lockCheckedCredentials) Issue(ctx context.Context, cluster string, peers []string) error {
	return l.write(func() error { return l.ports.Credentials.Issue(ctx, cluster, peers) })
}

type lockCheckedFaults struct{ lockCheckedPorts }

func (l lockCheckedFaults) Begin(ctx context.Context, cluster string, fault planner.Fault, replicas []regions.ReplicaID) error {
	return l.write(func() error { return l.ports.Faults.Begin(ctx, cluster, fault, replicas) })
}

func (l lockCheckedFaults) Cut(ctx context.Context, cluster string, fault planner.Fault, blockedCIDRs []string) error {
	return l.write(func() error { return l.ports.Faults.Cut(ctx, cluster, fault, blockedCIDRs) })
}

// Renew needs the lock: without it, the failure should expire.
func (l lockCheckedFaults) Renew(ctx context.Context, cluster string) error {
	return l.write(func() error { return l.ports.Faults.Renew(ctx, cluster) })
}

// Revert does not need the lock: a run may always revert its own failure.
func (l lockCheckedFaults) Revert(ctx context.Context, cluster string) error {
	return l.ports.Faults.Revert(ctx, cluster)
}

type lockCheckedDestroyer struct{ lockCheckedPorts }

func (l lockCheckedDestroyer) DeleteStatefulSet(ctx context.Context, cluster string, sts regions.StatefulSetState) error {
	return l.write(func() error { return l.ports.Destroyer.DeleteStatefulSet(ctx, cluster, sts) })
}

func (l lockCheckedDestroyer) DeleteDataPVC(ctx context.Context, cluster, name string) error {
	return l.write(func() error { return l.ports.Destroyer.DeleteDataPVC(ctx, cluster, name) })
}

type lockCheckedCertificates struct{ lockCheckedPorts }

func (l lockCheckedCertificates) Trust(ctx context.Context, cluster string, given regions.CertificatesState) error {
	return l.write(func() error { return l.ports.Distributor.Trust(ctx, cluster, given) })
}

func (l lockCheckedCertificates) Distribute(ctx context.Context, cluster string, given regions.CertificatesState) error {
	return l.write(func() error { return l.ports.Distributor.Distribute(ctx, cluster, given) })
}

func (l lockCheckedCertificates) EraseIssued(ctx context.Context, cluster, name string) (string, error) {
	return withLock(l.lock, func() (string, error) { return l.ports.Distributor.EraseIssued(ctx, cluster, name) })
}

func (l lockCheckedCertificates) Issue(ctx context.Context, cluster string, generation int) error {
	return l.write(func() error { return l.ports.Certificates.Issue(ctx, cluster, generation) })
}

func (l lockCheckedCertificates) PresentsCertificate(ctx context.Context, id regions.ReplicaID, state regions.CertificatesState) (bool,
	error,
) {
	return l.ports.Certificates.PresentsCertificate(ctx, id, state)
}

type lockCheckedMemberLists struct{ lockCheckedPorts }

func (l lockCheckedMemberLists) Write(ctx context.Context, cluster string, list regions.MemberList) error {
	return l.write(func() error { return l.ports.MemberLists.Write(ctx, cluster, list) })
}

type lockCheckedVolumeRetainer struct{ lockCheckedPorts }

func (l lockCheckedVolumeRetainer) Retain(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error {
	return l.write(func() error { return l.ports.Volumes.Retain(ctx, cluster, disk) })
}

func (l lockCheckedVolumeRetainer) DeletePVC(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error {
	return l.write(func() error { return l.ports.Volumes.DeletePVC(ctx, cluster, disk) })
}

func (l lockCheckedVolumeRetainer) BindRetainedPVC(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error {
	return l.write(func() error { return l.ports.Volumes.BindRetainedPVC(ctx, cluster, disk) })
}

type lockCheckedVolumeExpander struct{ lockCheckedPorts }

func (l lockCheckedVolumeExpander) Expand(ctx context.Context, cluster string, pvc regions.PVCState, size string) error {
	return l.write(func() error { return l.ports.Expander.Expand(ctx, cluster, pvc, size) })
}

func (l lockCheckedVolumeExpander) Orphan(ctx context.Context, cluster string, sts regions.StatefulSetState) error {
	return l.write(func() error { return l.ports.Expander.Orphan(ctx, cluster, sts) })
}

type lockCheckedVolumeDiscarder struct{ lockCheckedPorts }

func (l lockCheckedVolumeDiscarder) Discard(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) (regions.DeletionRemnants,
	error,
) {
	return withLock(l.lock, func() (regions.DeletionRemnants, error) { return l.ports.Discarder.Discard(ctx, cluster, disk) })
}

type lockCheckedRetainedPVs struct{ lockCheckedPorts }

func (l lockCheckedRetainedPVs) Find(ctx context.Context, cluster string) (regions.ClusterState, error) {
	return l.ports.Retention.Find(ctx, cluster)
}

func (l lockCheckedRetainedPVs) Restore(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) (bool, error) {
	return withLock(l.lock, func() (bool, error) { return l.ports.Retention.Restore(ctx, cluster, disk) })
}

type lockCheckedClusterCleaner struct{ lockCheckedPorts }

func (l lockCheckedClusterCleaner) DeleteDNSServer(ctx context.Context, cluster string) ([]string, error) {
	return withLock(l.lock, func() ([]string, error) { return l.ports.Cleaner.DeleteDNSServer(ctx, cluster) })
}

func (l lockCheckedClusterCleaner) EndLeases(ctx context.Context, cluster, holder string) ([]string, error) {
	return withLock(l.lock, func() ([]string, error) { return l.ports.Cleaner.EndLeases(ctx, cluster, holder) })
}

func (l lockCheckedClusterCleaner) EndAccess(ctx context.Context, cluster, removed string) ([]string, error) {
	return withLock(l.lock, func() ([]string, error) { return l.ports.Cleaner.EndAccess(ctx, cluster, removed) })
}

type lockCheckedWorkspaces struct{ lockCheckedPorts }

func (l lockCheckedWorkspaces) Start(ctx context.Context, w Workspace) error {
	return l.write(func() error { return l.ports.Workspaces.Start(ctx, w) })
}

func (l lockCheckedWorkspaces) Status(ctx context.Context, w Workspace) (WorkspaceStatus, error) {
	return withLock(l.lock, func() (WorkspaceStatus, error) { return l.ports.Workspaces.Status(ctx, w) })
}

func (l lockCheckedWorkspaces) Export(ctx context.Context, w Workspace) (regions.VolumeReport, error) {
	return withLock(l.lock, func() (regions.VolumeReport, error) { return l.ports.Workspaces.Export(ctx, w) })
}

func (l lockCheckedWorkspaces) Load(ctx context.Context, w Workspace, from *Workspace) (regions.SnapshotInfo, error) {
	return withLock(l.lock, func() (regions.SnapshotInfo, error) { return l.ports.Workspaces.Load(ctx, w, from) })
}

func (l lockCheckedWorkspaces) Restore(ctx context.Context, w Workspace, p RestoreParameters) (regions.SnapshotInfo, error) {
	return withLock(l.lock, func() (regions.SnapshotInfo, error) { return l.ports.Workspaces.Restore(ctx, w, p) })
}

func (l lockCheckedWorkspaces) Stop(ctx context.Context, cluster string) (bool, error) {
	return withLock(l.lock, func() (bool, error) { return l.ports.Workspaces.Stop(ctx, cluster) })
}

func (l lockCheckedWorkspaces) TestTools(ctx context.Context, w Workspace) error {
	return l.write(func() error { return l.ports.Workspaces.TestTools(ctx, w) })
}

func (l lockCheckedWorkspaces) TestSnapshot(ctx context.Context, w Workspace) error {
	return l.write(func() error { return l.ports.Workspaces.TestSnapshot(ctx, w) })
}

func (l lockCheckedWorkspaces) CopyVolume(ctx context.Context, w Workspace) (archive.Report, error) {
	return withLock(l.lock, func() (archive.Report, error) { return l.ports.Workspaces.CopyVolume(ctx, w) })
}

type lockCheckedAttacher struct{ lockCheckedPorts }

func (l lockCheckedAttacher) Attach(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error {
	return l.write(func() error { return l.ports.Attacher.Attach(ctx, cluster, disk) })
}

type lockCheckedLoadBalancers struct{ lockCheckedPorts }

func (l lockCheckedLoadBalancers) WriteService(ctx context.Context, cluster string, service map[string]any,
	seen *regions.LoadBalancerState,
) error {
	return l.write(func() error { return l.ports.Services.WriteService(ctx, cluster, service, seen) })
}

func (l lockCheckedLoadBalancers) DeleteService(ctx context.Context, cluster string, seen regions.LoadBalancerState) error {
	return l.write(func() error { return l.ports.Services.DeleteService(ctx, cluster, seen) })
}

// CheckHairpin needs the lock because it creates a pod.
func (l lockCheckedLoadBalancers) CheckHairpin(ctx context.Context, cluster string, lb regions.LoadBalancerState, ports []int) error {
	return l.write(func() error { return l.ports.Hairpin.CheckHairpin(ctx, cluster, lb, ports) })
}
