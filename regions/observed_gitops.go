package regions

import "strings"

// The GitOps controllers that quorate recognises.
const (
	toolArgoCD = "Argo CD"
	toolFlux   = "Flux"
)

// GitOpsToolFromMetadata returns the GitOps controller that tracks an object with these labels and annotations, or "". The keys are
// documented in Argo CD's "Resource Tracking" and Flux's "Kustomization" and "HelmRelease". Argo CD's default label,
// app.kubernetes.io/instance, is ignored because many other tools set it.
func GitOpsToolFromMetadata[V any](labels, annotations map[string]V) string {
	has := func(marks map[string]V, key string) bool { _, found := marks[key]; return found }
	switch {
	case has(annotations, "argocd.argoproj.io/tracking-id"), has(labels, "argocd.argoproj.io/instance"):
		return toolArgoCD
	case has(labels, "kustomize.toolkit.fluxcd.io/name"), has(labels, "helm.toolkit.fluxcd.io/name"):
		return toolFlux
	}
	return ""
}

// GitOpsToolFromManager returns the GitOps controller that uses a field manager, for client-side or server-side apply, or "".
func GitOpsToolFromManager(manager string) string {
	switch {
	case strings.HasPrefix(manager, "argocd-"):
		return toolArgoCD
	case manager == "kustomize-controller", manager == "helm-controller":
		return toolFlux
	}
	return ""
}

// The annotations with which Argo CD and Flux do not delete an object. quorate's own deletions ignore them.
const (
	ArgoCDSyncOptions = "argocd.argoproj.io/sync-options"
	FluxPrune         = "kustomize.toolkit.fluxcd.io/prune"
)

// DeletionProtection returns the default annotations of every rendered Namespace and StatefulSet.
func DeletionProtection() map[string]string {
	return map[string]string{ArgoCDSyncOptions: "Delete=false,Prune=false", FluxPrune: "disabled"}
}
