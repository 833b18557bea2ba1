package regions

import "time"

// EvictionWebhook configures the admission webhook that coordinates node drains across the clusters.
type EvictionWebhook struct {
	// Image is an image of this quorate version, with a tag or digest.
	Image string `yaml:"image" json:"image"`
	// FailurePolicy decides about evictions while the webhook is down: Fail rejects those of the database's members, and Ignore leaves them
	// to the PodDisruptionBudgets, which can lose quorum. Default: Fail.
	FailurePolicy string `yaml:"failurePolicy,omitempty" json:"failurePolicy,omitempty"`
}

// EvictionWebhookComponent is the app.kubernetes.io/component label of the webhook's objects.
const EvictionWebhookComponent = "eviction-webhook"

// EvictionWebhookName returns the name of the webhook's Deployment, Service and ServiceAccount.
func EvictionWebhookName(deployment string) string { return "quorate-drain-" + deployment }

// WebhookRenewalDue is the EvictionWebhookState.CertificateDue of a certificate that is still valid.
const WebhookRenewalDue = "the certificate is due for renewal"

// EvictionWebhookState is the observed state of one cluster's webhook.
type EvictionWebhookState struct {
	// Server has the Deployment and the tokens, which work like those of a DNS server.
	Server DNSServerState
	Report EvictionWebhookReport
	// CertificateDue is why a run must issue or register the certificate, or "". It is known only to a command that reads Secrets.
	CertificateDue string
	// CredentialsUnknown is set if Server has no tokens because they could not be read, and Forbidden if nothing could.
	CredentialsUnknown, Forbidden bool
}

// EvictionWebhookReport is what a cluster's webhook pods publish. It permits nothing.
type EvictionWebhookReport struct {
	FormatVersion string `json:"format_version"`
	// Probed is when a pod last requested an eviction as a dry run, and Reached is whether the API server called the webhook for it.
	Probed  time.Time `json:"probed,omitzero"`
	Reached bool      `json:"reached"`
	// Problem is what kept that pod from reading the topology or a cluster.
	Problem            string            `json:"problem,omitempty"`
	CertificateExpires time.Time         `json:"certificate_expires,omitzero"`
	Waiting            []WaitingEviction `json:"waiting,omitempty"`
	// BlockProblem is why a denied eviction would succeed if the API server lost its connection to the webhook.
	BlockProblem string `json:"block_problem,omitempty"`
	// Admitted has the latest admission for each of this cluster's replicas.
	Admitted []EvictionRecord `json:"admitted,omitempty"`
	// Unadmitted has the latest eviction without an admission for each replica of any cluster, because a webhook that is down reports none.
	Unadmitted []EvictionRecord `json:"unadmitted,omitempty"`
}

// EvictionRecord is the eviction of a replica's pod, or its admission.
type EvictionRecord struct {
	Cluster string    `json:"cluster"`
	Pod     string    `json:"pod"`
	UID     string    `json:"uid"`
	Time    time.Time `json:"time"`
}

// WaitingEviction is an eviction that the webhook has not admitted yet.
type WaitingEviction struct {
	Pod string `json:"pod"`
	UID string `json:"uid"`
	// Since and Requested are the times of the first and the latest request.
	Since     time.Time `json:"since"`
	Requested time.Time `json:"requested"`
	Reason    string    `json:"reason"`
	// NeedsLock is set if the clusters' state permits the eviction, so that a run should lend the lock for the remaining checks.
	NeedsLock bool `json:"needs_lock,omitempty"`
}

// NewestTopologyText returns the topology that a majority of the voters has recorded last, or "".
func (v StateQuorum) NewestTopologyText(states []ClusterState) string {
	text, _ := v.countVotes(states, func(r *StateConfigMap) string { return append(r.Topologies.Texts(), "")[0] }).majorityValue()
	return text
}
