package rollout

import (
	"context"

	"quorate.dev/quorate/internal/dbclient"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
)

// AskQuorum checks in each replica whether the database has a quorum. ask runs a read-only command in a replica.
//
// Deprecated: Run makes this check itself. To check a single replica, run the profile's commands and call answers.ReadQuorum.
func AskQuorum(ctx context.Context, by *clock.Clock, hooks kustomize.Hooks, replicas []regions.ReplicaID,
	ask func(context.Context, regions.ReplicaID, kustomize.Hook) answers.Output,
) []answers.QuorumStatus {
	return dbclient.Client{Clock: by}.Quorum(ctx, hooks, replicas, ask)
}

// Deprecated: Use [DNSServers].
type Authority = DNSServers

// Deprecated: Use [WaitReason].
type Awaited = WaitReason

// Deprecated: Use [MountedCertificateChecker].
type CertificateFiles = MountedCertificateChecker

// Deprecated: Use [CertificateIssuer].
type Certificates = CertificateIssuer

// Deprecated: Use [DNSCredentialIssuer].
type Credentials = DNSCredentialIssuer

// Deprecated: Use [VolumeDiscarder].
type Disposal = VolumeDiscarder

// Deprecated: Use [ErrConflict].
var ErrChanged = ErrConflict

// Deprecated: Use [ErrNoLockQuorum].
var ErrNoMajority = ErrNoLockQuorum

// Deprecated: Use [EvictionBlocker].
type Evictions = EvictionBlocker

// Deprecated: Use [FaultInjector].
type Faults = FaultInjector

// Deprecated: Use [CertificateDistributor].
type HandingOn = CertificateDistributor

// Deprecated: Use [InitialHealth].
func HealthAtFirst(in planner.Input, plan *planner.Plan) *Health { return InitialHealth(in, plan) }

// Deprecated: Use [ObjectWriter].
type Objects = ObjectWriter

// Deprecated: Use [UserCertificateReader].
type OwnCertificates = UserCertificateReader

// Deprecated: Use [StateConfigMaps].
type Records = StateConfigMaps

// Deprecated: Use [Destroyer].
type Removal = Destroyer

// Deprecated: Use [ReplicaUnreachable].
const ReplicaUnseen = ReplicaUnreachable

// Deprecated: Use [VolumeExpander].
type Resizing = VolumeExpander

// Deprecated: Use [StoppedError].
type Stopped = StoppedError

// Deprecated: Use [StoppedError.Report].
func (s *StoppedError) Account() string { return s.Report() }

// Deprecated: Use [FieldTakeover].
type Takeover = FieldTakeover

// Deprecated: Use [VolumeRetainer].
type Volumes = VolumeRetainer

// Deprecated: Use [ClusterCleaner].
type Withdrawal = ClusterCleaner

// Deprecated: Use [RunConfig].
type Work = RunConfig
