package regions

// WriteAction is a kind of write that is tried with a server-side dry run before an irreversible operation.
type WriteAction string

// The write actions. Each completes the sentence "the API server would deny … OBJECT".
const (
	WriteDelete         WriteAction = "deleting"
	WriteCreate         WriteAction = "creating"
	WriteReplacementPod WriteAction = "creating the replacement"
	WriteScale          WriteAction = "scaling down"
	WriteReclaimPolicy  WriteAction = "setting the reclaim policy of"
	WriteRetainedPVC    WriteAction = "creating the retained"
)

// WriteKey identifies a write within a cluster.
type WriteKey struct {
	Action WriteAction
	Object ObjectRef
}

// PlannedWrite is a write that a plan will send.
type PlannedWrite struct {
	WriteKey
	Body          map[string]any // WriteCreate: the object; WriteReplacementPod: the pod's StatefulSet
	OwnerUID      string         // WriteReplacementPod: the UID of that StatefulSet
	Replicas      int            // WriteScale: the new count
	Volume        string         // WriteRetainedPVC: the PV that the PVC binds
	ReclaimPolicy string         // WriteReclaimPolicy: the new policy
}

// Precheck is the result of dry-running a plan's writes in one cluster.
type Precheck struct {
	// Denied has the API server's message for each write that admission denies, other than by a ResourceQuota.
	Denied map[WriteKey]string
	// OverQuota has the message for each write that exceeds a ResourceQuota at the current usage.
	OverQuota map[WriteKey]string
	// Unchecked has the message for each write that cannot be dry-run, because RBAC forbids it or a webhook has side effects.
	Unchecked map[WriteKey]string
	// Quotas are the namespace's ResourceQuotas. QuotasHidden is set if they may not be listed.
	Quotas       []Quota
	QuotasHidden bool
	// Problem is the error if the cluster could not be queried. Nothing else is set then.
	Problem string
}
