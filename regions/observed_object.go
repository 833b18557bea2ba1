package regions

import "time"

// ObjectState is one object of an overlay, with its live state and dry-run result.
type ObjectState struct {
	Ref ObjectRef
	// Live is the object in the cluster, or nil. Secret values are replaced by a digest.
	Live map[string]any
	// After is the result of a server-side dry run, or the desired object if there was none.
	After map[string]any
	// ClientSide is the reason why there was no dry run: a missing namespace or permission, or a webhook with side effects.
	ClientSide string
	// AppliedBy is the GitOps controller that manages the live object (Argo CD or Flux), if any.
	AppliedBy string
	// Conflicts are fields that other field managers own with different values.
	Conflicts []FieldConflict
	// Shared are field managers that co-own quorate's fields with the same values.
	Shared []string
	// Left are namespace labels and annotations that keep another manager's value instead of the overlay's. They are not conflicts.
	Left []FieldConflict
	// Rejected is the API server's error if it rejects the object, such as for an immutable field.
	Rejected string
	// Warnings are the API server's warnings from the dry run (KEP-1693), sorted.
	Warnings []string
	// PodsRefused is the reason why security admission rejects a workload's pods; empty if it admits them or could not be checked.
	PodsRefused string
}

// FieldConflict is one field that another manager owns.
type FieldConflict struct {
	Manager string
	Field   string
	// Time is the manager's last write according to managedFields; zero if unknown.
	Time time.Time
}
