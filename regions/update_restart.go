package regions

// RestartRecord tracks unfinished user-requested restarts of one cluster's pods. A replica counts as restarted once its pod has a
// different UID, so no clocks are compared.
type RestartRecord struct {
	// Scope is the target: a cluster such as use1, a replica such as use1/bank-2, or empty for the whole deployment.
	Scope string `json:"scope,omitempty"`
	// Pods maps pod names to their UIDs when the restart began.
	Pods map[string]string `json:"pods,omitempty"`
	// Ended is true once all replicas in all clusters are restarted and healthy, and this entry is about to be deleted.
	Ended bool `json:"ended,omitempty"`
}

// NeedsRestart reports whether a pod still has to be restarted. A terminating pod is recreated anyway.
func (r *RestartRecord) NeedsRestart(pod PodState) bool {
	return r != nil && !r.Ended && !pod.Terminating && pod.UID != "" && r.Pods[pod.ID.Pod()] == pod.UID
}
