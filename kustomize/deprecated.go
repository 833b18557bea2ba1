package kustomize

import (
	"io/fs"

	"quorate.dev/quorate/regions"
)

// AuthorityDir is the previous name of NameServerDir.
//
// Deprecated: use NameServerDir.
func (o Overlay) AuthorityDir() string { return o.NameServerDir() }

// Deprecated: Use [LeaderQuery].
type Ask = LeaderQuery

// Deprecated: Use [WriteLossAudit].
type Audit = WriteLossAudit

// Deprecated: Use [CheckProtectedFields].
func CheckKept(t *regions.Topology, p Profile, c regions.Cluster, before, after []map[string]any) error {
	return CheckProtectedFields(t, p, c, before, after)
}

// Deprecated: Use [CheckPatchTargets].
func CheckTargets(t *regions.Topology, built map[string][]map[string]any) regions.Problems {
	return CheckPatchTargets(t, built)
}

// Deprecated: Use [ManualFinalization].
type FinalizationByHand = ManualFinalization

// Deprecated: Use [BootstrapFilePath].
func FoundingFile(cluster string) string { return BootstrapFilePath(cluster) }

// Deprecated: Use [BootstrapMemberList].
func FoundingList(t *regions.Topology, p Profile) regions.MemberList {
	return BootstrapMemberList(t, p)
}

// Deprecated: Use [LeadershipTransfer].
type Handover = LeadershipTransfer

// Deprecated: Use [FinalizationBlocker].
type Obstacle = FinalizationBlocker

// Deprecated: Use [Profile.HasBuiltinManifests].
func (p Profile) BringsManifests() bool { return p.HasBuiltinManifests() }

// Deprecated: Use [Profile.WithoutTLS].
func (p Profile) Plain() Profile { return p.WithoutTLS() }

// Deprecated: Use [RenderedChecksumFile].
const RenderedList = RenderedChecksumFile

// Deprecated: Use [Rendering.AddReferencedFiles].
func (r Rendering) AddNamed(t *regions.Topology, topologyDir fs.FS) regions.Problems {
	return r.AddReferencedFiles(t, topologyDir)
}

// Deprecated: Use [SeedCount].
const SeedSlots = SeedCount

// Deprecated: Use [EnvFlagConflict].
type Shadowing = EnvFlagConflict

// Deprecated: Use [QuotaHooks].
type Space = QuotaHooks

// Deprecated: Use [DiskUsageQuery].
type Stores = DiskUsageQuery

// Deprecated: Use [HealthTable].
type Table = HealthTable

// Deprecated: Use [QuotaRecoveryAdvice].
type WayOut = QuotaRecoveryAdvice

// Deprecated: Use [QuotaAlarmRule].
type WhileFull = QuotaAlarmRule
