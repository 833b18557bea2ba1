package regions

import "slices"

// The values of spec.scaleInProtection. An empty value means enabled.
const (
	ScaleInProtectionEnabled  = "enabled"
	ScaleInProtectionDisabled = "disabled"
)

// ScaleInRecord is the scale-in protection state that each cluster stores in its state ConfigMap.
type ScaleInRecord struct {
	FormatVersion string `json:"format_version,omitempty"`
	Protected     bool   `json:"protected,omitempty"`
	// ApprovedReplicas and ApprovedClusters are the unfinished removal that a user has approved by name.
	ApprovedReplicas []ReplicaID `json:"approved_replicas,omitempty"`
	ApprovedClusters []string    `json:"approved_clusters,omitempty"`
}

// scaleInFormatVersion is the format version of a ScaleInRecord. Minor versions only add fields.
const scaleInFormatVersion = "1.0"

// IsZero reports whether there is nothing to store.
func (r ScaleInRecord) IsZero() bool { return !r.Protected && !r.HasApprovals() }

// HasApprovals reports whether a removal is approved.
func (r ScaleInRecord) HasApprovals() bool {
	return len(r.ApprovedReplicas)+len(r.ApprovedClusters) > 0
}

// Equal compares everything but the format version.
func (r ScaleInRecord) Equal(other ScaleInRecord) bool {
	return r.Protected == other.Protected && slices.Equal(r.ApprovedReplicas, other.ApprovedReplicas) &&
		slices.Equal(r.ApprovedClusters, other.ApprovedClusters)
}

// ScaleInUpdate changes a ScaleInRecord.
type ScaleInUpdate struct {
	// Protection is the new value of spec.scaleInProtection; empty: unchanged.
	Protection string `json:"protection,omitempty"`
	// Replicas and Clusters replace the approved removal.
	Replicas []ReplicaID `json:"replicas,omitempty"`
	Clusters []string    `json:"clusters,omitempty"`
}

// WithUpdate returns the record after an update.
func (r ScaleInRecord) WithUpdate(u ScaleInUpdate) ScaleInRecord {
	return ScaleInRecord{
		FormatVersion: scaleInFormatVersion, ApprovedReplicas: u.Replicas, ApprovedClusters: u.Clusters,
		Protected: u.Protection == ScaleInProtectionEnabled || u.Protection == "" && r.Protected,
	}
}

// WithProtection returns the record with protection enabled, and the same approvals.
func (r ScaleInRecord) WithProtection() ScaleInRecord {
	r.FormatVersion, r.Protected = scaleInFormatVersion, true
	return r
}
