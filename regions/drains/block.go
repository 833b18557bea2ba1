package drains

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// The holders of the block on evictions, which is in the status of the PodDisruptionBudgets.
const (
	// HolderRun is the run that has the deployment lock.
	HolderRun = "Run"
	// HolderDrain is the drain in another cluster that has the deployment lock, or had it last.
	HolderDrain = "Drain"
	// HolderWebhook, followed by a random suffix, is one of the cluster's webhook pods.
	HolderWebhook = "Webhook-"
)

// BlockDuration is how long a hold lasts without a renewal: the disruption controller's DeletionTimeout.
const BlockDuration = 2 * time.Minute

// RetryWindow is how long the webhooks' holds outlast a request. The descheduler retries after five minutes.
const RetryWindow = 6 * time.Minute

const (
	// unadmittedListedFor covers a node upgrade over a weekend.
	unadmittedListedFor   = 72 * time.Hour
	unadmittedDegradesFor = time.Hour
	// reportWithoutBlock is the report's version of a webhook that neither holds the block nor records its admissions.
	reportWithoutBlock = "1.0"
)

// Pod is a member's pod, as far as it concerns evictions.
type Pod struct {
	ID  regions.ReplicaID
	UID string
	// IsUp is false if the pod is unready or terminating. Terminating is also set for a deleted pod.
	IsUp, Terminating bool
	// AllowsEviction is set by AllowAnnotation.
	AllowsEviction bool
	// Evicted is when the Eviction API began to delete the pod, or zero.
	Evicted time.Time
}

// Local is what decides, within one cluster, whether its webhook may hold the block.
type Local struct {
	// IsRegistered is false if the ValidatingWebhookConfiguration does not exist. FailsOpen is true with the failure policy Ignore.
	IsRegistered, FailsOpen bool
	Pods                    []Pod
	Admitted                []regions.EvictionRecord
	Waiting                 []regions.WaitingEviction
}

// NewRecord returns the record of a pod's eviction or admission.
func NewRecord(id regions.ReplicaID, uid string, at time.Time) regions.EvictionRecord {
	return regions.EvictionRecord{Cluster: id.Cluster, Pod: id.Pod(), UID: uid, Time: at.UTC().Truncate(time.Second)}
}

// WithRecord replaces the replica's previous record, so that a report has at most one for each replica.
func WithRecord(records []regions.EvictionRecord, r regions.EvictionRecord) []regions.EvictionRecord {
	isPrevious := func(old regions.EvictionRecord) bool { return old.Cluster == r.Cluster && old.Pod == r.Pod }
	return append(slices.DeleteFunc(records, isPrevious), r)
}

// IsUnadmitted reports whether a pod was evicted although the report of its cluster has no admission for that time.
func IsUnadmitted(pod Pod, report regions.EvictionWebhookReport) bool {
	return !pod.Evicted.IsZero() && !pod.AllowsEviction && report.FormatVersion != reportWithoutBlock &&
		!slices.ContainsFunc(report.Admitted, func(r regions.EvictionRecord) bool {
			return r.UID == pod.UID && pod.Evicted.Sub(r.Time).Abs() <= AdmissionWindow
		})
}

// unadmittedIn returns the latest record of each of the cluster's replicas from any report, oldest first.
func unadmittedIn(cluster regions.ClusterState, all []regions.ClusterState, now time.Time) (out []regions.EvictionRecord) {
	var reported []regions.EvictionRecord
	for _, state := range all {
		if state.Webhook != nil {
			reported = append(reported, state.Webhook.Report.Unadmitted...)
		}
	}
	slices.SortStableFunc(reported, func(a, b regions.EvictionRecord) int { return a.Time.Compare(b.Time) })
	for _, r := range reported {
		isReplica := slices.ContainsFunc(cluster.Pods, func(p regions.PodState) bool { return p.ID.Pod() == r.Pod })
		if isReplica && r.Cluster == cluster.Cluster && now.Sub(r.Time).Abs() < unadmittedListedFor {
			out = WithRecord(out, r)
		}
	}
	return out
}
