package access

import (
	"quorate.dev/quorate/regions"
)

// Deprecated: Use [LacksVolumePermissions].
func DeniesVolumes(s TargetCluster, denied []regions.Permission) bool {
	return LacksVolumePermissions(s, denied)
}

// Deprecated: Use [VolumeRequirements].
func ForDisks(s TargetCluster, modifiesPVCs, modifiesPVs bool) []Requirement {
	return VolumeRequirements(s, modifiesPVCs, modifiesPVs)
}

// Deprecated: Use [LockPermission].
func Locking(s TargetCluster) regions.Permission { return LockPermission(s) }

// Deprecated: Use [MissingRequirements].
func Missing(required []Requirement, denied []regions.Permission) []Requirement {
	return MissingRequirements(required, denied)
}

// Deprecated: Use [Requirement].
type Need = Requirement

// Deprecated: Use [Requirements].
func Needs(mode Mode, s TargetCluster) []Requirement { return Requirements(mode, s) }

// Deprecated: Use [PermissionsOf].
func Rights(required []Requirement) []regions.Permission { return PermissionsOf(required) }

// Deprecated: Use [TargetCluster].
type Site = TargetCluster
