package kube

import (
	"context"
	"time"

	"quorate.dev/quorate/regions"
)

// AuthorityScope is an alias of DNSServerScope.
//
// Deprecated: Use [DNSServerScope].
type AuthorityScope = DNSServerScope

// AuthorityPod is an alias of DNSServerPod.
//
// Deprecated: Use [DNSServerPod].
type AuthorityPod = DNSServerPod

// ReadyAuthorities calls ReadyDNSServers.
//
// Deprecated: Use ReadyDNSServers.
func (n dnsServerReader) ReadyAuthorities(ctx context.Context, scope Scope) ([]DNSServerPod, error) {
	return n.ReadyDNSServers(ctx, scope)
}

// Deprecated: Use [ShortErrorReason].
func Brief(err error) string { return ShortErrorReason(err) }

// Deprecated: Use [CertificateReadLevel].
type CertificatesLook = CertificateReadLevel

// Deprecated: Use [CertificatesWithKeys].
const CertificatesWhole = CertificatesWithKeys

// Deprecated: Use [ObjectChangedError].
type Changed = ObjectChangedError

// Deprecated: Use [NamespaceObjects].
type Existing = NamespaceObjects

// Deprecated: Use [TokenGrant].
type Grant = TokenGrant

// Deprecated: Use [LeaseHeldError].
type Held = LeaseHeldError

// Deprecated: Use [OneLineError].
func InSentence(err error) error { return OneLineError(err) }

// Deprecated: Use [ProtectedKindError].
type Kept = ProtectedKindError

// Deprecated: Use [MountedCredentials].
type Mounted = MountedCredentials

// Deprecated: Use [DNSServerPod].
type NameServerPod = DNSServerPod

// Deprecated: Use [DNSServerScope].
type NameServerScope = DNSServerScope

// Deprecated: Use [NewTokenRenewer].
func NewRenewal(localCluster *Cluster, mounted *MountedCredentials, scope TokenRenewalScope) *TokenRenewer {
	return NewTokenRenewer(localCluster, mounted, scope)
}

// Deprecated: Use [NotManagedError].
type NotOurs = NotManagedError

// Deprecated: Use [OpenMountedCredentials].
func OpenMounted(dir string, clusters []string, opts Options) *MountedCredentials {
	return OpenMountedCredentials(dir, clusters, opts)
}

// Deprecated: Use [FencedError].
type Overtaken = FencedError

// Deprecated: Use [TokenRenewer].
type Renewal = TokenRenewer

// Deprecated: Use [TokenRenewer.RenewDueTokens].
func (r *TokenRenewer) Look(ctx context.Context) error { return r.RenewDueTokens(ctx) }

// Deprecated: Use [TokenRenewalScope].
type RenewalScope = TokenRenewalScope

// Deprecated: Use [SandboxConfigMapName].
const SandboxMark = SandboxConfigMapName

// Deprecated: Use [WithoutClusterName].
func Unnamed(err error) error { return WithoutClusterName(err) }

// Deprecated: Use [NewUnreachableCluster].
func Unopened(name string, reason error, opts Options) (*Cluster, error) {
	return NewUnreachableCluster(name, reason, opts)
}

// Deprecated: Use [accessReviewer.MissingPermissions].
func (a accessReviewer) Lacking(ctx context.Context, permissions []regions.Permission) ([]regions.Permission, error) {
	return a.MissingPermissions(ctx, permissions)
}

// Deprecated: Use [certificateStore.UserProvidedCertificates].
func (s certificateStore) BroughtCertificates(ctx context.Context, scope Scope) (*regions.CertificatesState, error) {
	return s.UserProvidedCertificates(ctx, scope)
}

// Deprecated: Use [certificateStore.DeleteIssuedSecret].
func (s certificateStore) EraseIssued(ctx context.Context, scope Scope, name string) (string, error) {
	return s.DeleteIssuedSecret(ctx, scope, name)
}

// Deprecated: Use [certificateStore.DistributeCertificates].
func (s certificateStore) HandOn(ctx context.Context, scope Scope, given regions.CertificatesState) error {
	return s.DistributeCertificates(ctx, scope, given)
}

// Deprecated: Use [certificateStore.StoreCA].
func (s certificateStore) KeepCA(ctx context.Context, deployment string, content map[string][]byte) error {
	return s.StoreCA(ctx, deployment, content)
}

// Deprecated: Use [certificateStore.MountedCertificates].
func (s certificateStore) PresentCertificates(ctx context.Context, scope Scope) ([]Certificate, error) {
	return s.MountedCertificates(ctx, scope)
}

// Deprecated: Use [certificateStore.PublishCertificates].
func (s certificateStore) TellCertificates(ctx context.Context, scope Scope, given regions.CertificatesState) error {
	return s.PublishCertificates(ctx, scope, given)
}

// Deprecated: Use [certificateStore.PublishedCertificates].
func (s certificateStore) ToldCertificates(ctx context.Context, scope Scope) (regions.CertificatesState, error) {
	return s.PublishedCertificates(ctx, scope)
}

// Deprecated: Use [objectComparer.DryRunWorkloadPods].
func (c objectComparer) TryPods(ctx context.Context, scope Scope, objects []map[string]any) ([]regions.PodAdmissionResult, error) {
	return c.DryRunWorkloadPods(ctx, scope, objects)
}

// Deprecated: Use [credentialStore.IssueToken].
func (s credentialStore) Grant(ctx context.Context, scope Scope, endpoint Endpoint) (TokenGrant, error) {
	return s.IssueToken(ctx, scope, endpoint)
}

// Deprecated: Use [credentialStore.SupportsPerClusterAccounts].
func (s credentialStore) OwnAccounts(ctx context.Context, scope Scope) (bool, error) {
	return s.SupportsPerClusterAccounts(ctx, scope)
}

// Deprecated: Use [evictionBlocker.BlockEvictions].
func (e evictionBlocker) HoldEvictions(ctx context.Context, scope Scope, now func() time.Time) ([]regions.ReplicaID, error) {
	return e.BlockEvictions(ctx, scope, now)
}

// Deprecated: Use [evictionBlocker.UnblockEvictions].
func (e evictionBlocker) ReleaseEvictions(ctx context.Context, scope Scope) error {
	return e.UnblockEvictions(ctx, scope)
}

// Deprecated: Use [faultInjector.RemainingFaultObjects].
func (s faultInjector) FaultLeft(ctx context.Context, f Fault) ([]string, error) {
	return s.RemainingFaultObjects(ctx, f)
}

// Deprecated: Use [faultInjector.IsolatePods].
func (s faultInjector) IsolateFault(ctx context.Context, f Fault, i Isolation) error {
	return s.IsolatePods(ctx, f, i)
}

// Deprecated: Use [faultInjector.PoliciesBypassingIsolation].
func (s faultInjector) Openings(ctx context.Context, f Fault, i Isolation) ([]string, []string, error) {
	return s.PoliciesBypassingIsolation(ctx, f, i)
}

// Deprecated: Use [clusterInspector.ReadNamespaceObjects].
func (s clusterInspector) Existing(ctx context.Context, namespace string) (NamespaceObjects, error) {
	return s.ReadNamespaceObjects(ctx, namespace)
}

// Deprecated: Use [volumeRetainer.DiscardVolume].
func (k volumeRetainer) DiscardDisk(ctx context.Context, scope Scope, disk regions.RetainedVolumeRef) (regions.DeletionRemnants, error) {
	return k.DiscardVolume(ctx, scope, disk)
}

// Deprecated: Use [volumeRetainer.DeleteReplicaPVC].
func (k volumeRetainer) GiveUpClaim(ctx context.Context, scope Scope, disk regions.RetainedVolumeRef) error {
	return k.DeleteReplicaPVC(ctx, scope, disk)
}

// Deprecated: Use [volumeRetainer.RebindRetainedVolume].
func (k volumeRetainer) KeepVolume(ctx context.Context, scope Scope, disk regions.RetainedVolumeRef) error {
	return k.RebindRetainedVolume(ctx, scope, disk)
}

// Deprecated: Use [leaseClient.DeleteLease].
func (l leaseClient) EndLease(ctx context.Context, namespace, name string, request LeaseRequest, now func() time.Time) error {
	return l.DeleteLease(ctx, namespace, name, request, now)
}

// Deprecated: Use [leaseClient.ObserveLease].
func (l leaseClient) SightLease(namespace, name string, state regions.LeaseState, now time.Time) {
	l.ObserveLease(namespace, name, state, now)
}

// Deprecated: Use [dnsServerReader.ReadyDNSServers].
func (a dnsServerReader) ReadyNameServers(ctx context.Context, scope Scope) ([]DNSServerPod, error) {
	return a.ReadyDNSServers(ctx, scope)
}

// Deprecated: Use [probeRunner.DeleteProbe].
func (j probeRunner) EndProbe(ctx context.Context, p Probe) error { return j.DeleteProbe(ctx, p) }

// Deprecated: Use [probeRunner.CountProbePods].
func (j probeRunner) ProbeLeft(ctx context.Context, p Probe) (int, error) {
	return j.CountProbePods(ctx, p)
}

// Deprecated: Use [stateStore.ReadState].
func (r stateStore) ReadRecord(ctx context.Context, namespace, deployment string) (regions.StateConfigMap, error) {
	return r.ReadState(ctx, namespace, deployment)
}

// Deprecated: Use [stateStore.UpdateState].
func (r stateStore) UpdateRecord(ctx context.Context, namespace, deployment string, edit func(*regions.StateConfigMap) error) error {
	return r.UpdateState(ctx, namespace, deployment, edit)
}

// Deprecated: Use [objectRemover.DeleteStatefulSet].
func (r objectRemover) EndStatefulSet(ctx context.Context, namespace string, observed regions.StatefulSetState) error {
	return r.DeleteStatefulSet(ctx, namespace, observed)
}

// Deprecated: Use [objectRemover.DeletePVC].
func (r objectRemover) EraseClaim(ctx context.Context, namespace, name string) error {
	return r.DeletePVC(ctx, namespace, name)
}

// Deprecated: Use [pvcResizer.ExpandPVC].
func (r pvcResizer) GrowClaim(ctx context.Context, namespace string, observed regions.PVCState, size string) error {
	return r.ExpandPVC(ctx, namespace, observed, size)
}

// Deprecated: Use [pvcResizer.DryRunPVCExpansion].
func (r pvcResizer) StorageOffer(ctx context.Context, namespace string, volumes []regions.Volume) regions.ExpansionPrecheck {
	return r.DryRunPVCExpansion(ctx, namespace, volumes)
}

// Deprecated: Use [statefulSetWriter.FenceStatefulSet].
func (s statefulSetWriter) MarkStatefulSet(ctx context.Context, namespace, name string, epoch int) error {
	return s.FenceStatefulSet(ctx, namespace, name, epoch)
}

// Deprecated: Use [statefulSetWriter.ReleasePartition].
func (s statefulSetWriter) Release(ctx context.Context, namespace, name string, replicas int, resourceVersion string) (string, error) {
	return s.ReleasePartition(ctx, namespace, name, replicas, resourceVersion)
}

// Deprecated: Use [objectWriter.DeleteForDeployment].
func (w objectWriter) DeleteOf(ctx context.Context, ref regions.ObjectRef, deployment string) error {
	return w.DeleteForDeployment(ctx, ref, deployment)
}

// Deprecated: Use [objectWriter.RemoveFieldManagers].
func (w objectWriter) Relieve(ctx context.Context, ref regions.ObjectRef, managers []string) error {
	return w.RemoveFieldManagers(ctx, ref, managers)
}

// Deprecated: Use [FieldConflictError].
type Conflict = FieldConflictError

// Deprecated: Use [ErrObjectChanged].
var ErrChanged = ErrObjectChanged
