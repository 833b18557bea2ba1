package drains

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// AllowAnnotation on a replica's pod, with the value "true", admits its eviction without any check.
const AllowAnnotation = "quorate.dev/allow-eviction"

// ReportLifetime is how long a webhook's probe result, or its report of a waiting eviction, counts.
const ReportLifetime = 3 * time.Minute

// StatusName returns the name of the ConfigMap in which the webhook reports.
func StatusName(deployment string) string { return regions.EvictionWebhookName(deployment) + "-status" }

// SecretName returns the name of the Secret with the webhook's tokens and certificate.
func SecretName(deployment string) string {
	return regions.EvictionWebhookName(deployment) + "-credentials"
}

// ProbeName returns the name of the nonexistent pod whose eviction shows whether the API server calls the webhook.
func ProbeName(deployment string) string { return regions.EvictionWebhookName(deployment) + "-probe" }

// QualifiedName returns the name of another cluster's ServiceAccount, or, with a namespace, of the cluster-scoped objects.
func QualifiedName(deployment, qualifier string) string {
	return regions.EvictionWebhookName(deployment) + "." + qualifier
}

// IsObject reports whether an object of an overlay belongs to the webhook.
func IsObject(deployment string, ref regions.ObjectRef) bool {
	name := regions.EvictionWebhookName(deployment)
	return ref.Name == name || ref.Name == StatusName(deployment) || ref.Name == name+"-pod" || strings.HasPrefix(ref.Name, name+".")
}

// IsClusterScopedObject reports whether a cluster-scoped object belongs to a webhook in the namespace.
func IsClusterScopedObject(ref regions.ObjectRef, namespace string) bool {
	return slices.Contains([]string{"ValidatingWebhookConfiguration", "ClusterRole", "ClusterRoleBinding"}, ref.Kind) &&
		strings.HasPrefix(ref.Name, regions.EvictionWebhookName("")) && strings.HasSuffix(ref.Name, "."+namespace)
}

// State says whether a cluster's drains are coordinated.
type State string

// The states. A degraded webhook still coordinates, but needs attention.
const (
	Coordinated State = "coordinated"
	Degraded    State = "degraded"
	Down        State = "down"
	Unknown     State = "unknown"
)

// States returns all states.
func States() []State { return []State{Coordinated, Degraded, Down, Unknown} }

// Health is the state of one cluster's webhook.
type Health struct {
	State   State                     `json:"state"`
	Problem string                    `json:"problem,omitempty"`
	Waiting []regions.WaitingEviction `json:"waiting,omitempty"`
	// Unadmitted has the recent evictions that the webhook did not admit, oldest first.
	Unadmitted []regions.EvictionRecord `json:"unadmitted,omitempty"`
	// CertificateExpires is zero if the webhook has never reported.
	CertificateExpires time.Time `json:"certificate_expires,omitzero"`
}

// expiryWarning is how long before its expiry a certificate makes the webhook degraded.
const expiryWarning = 60 * 24 * time.Hour

// HealthOf returns the health of a webhook that was observed in the cluster. all has the states of all reachable clusters.
func HealthOf(cluster regions.ClusterState, all []regions.ClusterState, now time.Time) Health {
	w := cluster.Webhook
	h := Health{State: Degraded, Waiting: Waiting(cluster, now), CertificateExpires: w.Report.CertificateExpires}
	h.Unadmitted = unadmittedIn(cluster, all, now)
	due := slices.IndexFunc(w.Server.Credentials, func(c regions.Credential) bool { return c.Due != "" })
	switch down := DownReason(w, now); {
	case w.Forbidden:
		h.State, h.Problem = Unknown, "your RBAC role may not read it"
	case down != "":
		h.State, h.Problem = Down, down
	case len(h.Unadmitted) > 0 && now.Sub(h.Unadmitted[len(h.Unadmitted)-1].Time) < unadmittedDegradesFor:
		h.Problem = "an eviction has bypassed it within the last hour"
	case w.Report.Problem != "" || w.Report.BlockProblem != "":
		h.Problem = cmp.Or(w.Report.Problem, w.Report.BlockProblem)
	case w.Report.FormatVersion == reportWithoutBlock:
		h.Problem = "its version cannot block evictions after a lost connection, so update spec.evictionWebhook.image"
	case due >= 0:
		h.Problem = fmt.Sprintf("its token for %s needs renewal (%s), so run `quorate tokens renew`", w.Server.Credentials[due].Cluster,
			w.Server.Credentials[due].Due)
	case h.CertificateExpires.Sub(now) < expiryWarning:
		h.Problem = "its certificate expires on " + h.CertificateExpires.Format(time.DateOnly)
	case w.Server.Ready < w.Server.Desired:
		h.Problem = fmt.Sprintf("%d of %d pods are ready", w.Server.Ready, w.Server.Desired)
	default:
		h.State = Coordinated
	}
	return h
}

// DownReason returns "" if the API server has recently reached the webhook.
func DownReason(w *regions.EvictionWebhookState, now time.Time) string {
	switch {
	case !w.Server.Exists:
		return "it is not installed"
	case w.Server.Ready == 0:
		return "no pod is ready"
	case now.Sub(w.Report.Probed) > ReportLifetime:
		return "it has not reported recently"
	case !w.Report.Reached:
		return "the API server does not call it, or cannot reach its pods on port 10250"
	}
	return ""
}

// Waiting returns the evictions of the cluster's current pods that are still being requested.
func Waiting(cluster regions.ClusterState, now time.Time) (out []regions.WaitingEviction) {
	if cluster.Webhook == nil {
		return nil
	}
	for _, pod := range cluster.Pods {
		at := slices.IndexFunc(cluster.Webhook.Report.Waiting, func(e regions.WaitingEviction) bool {
			return e.Pod == pod.ID.Pod() && e.UID == pod.UID && now.Sub(e.Requested) < ReportLifetime
		})
		if at >= 0 && !pod.Terminating {
			out = append(out, cluster.Webhook.Report.Waiting[at])
		}
	}
	return out
}

// LiveOverlays returns the StatefulSets as they run. They stand in for the overlays, whose source files the webhook lacks.
func LiveOverlays(states []regions.ClusterState) map[string][]map[string]any {
	out := map[string][]map[string]any{}
	for _, state := range states {
		for _, sts := range state.StatefulSets {
			spec := map[string]any{"replicas": sts.Replicas, "serviceName": sts.Service}
			if at := slices.IndexFunc(sts.Revisions, func(r regions.Revision) bool { return r.Name == sts.UpdateRevision }); at >= 0 {
				spec["template"] = sts.Revisions[at].Template
			}
			spec["volumeClaimTemplates"] = lists.Map(sts.Volumes, func(v regions.VolumeTemplate) any {
				return map[string]any{"metadata": map[string]any{"name": v.Name}}
			})
			out[state.Cluster] = append(out[state.Cluster], map[string]any{
				"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": map[string]any{"name": sts.Name, "namespace": state.Namespace},
				"spec": spec,
			})
		}
	}
	return out
}
