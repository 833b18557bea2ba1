package regions

import "strings"

// The tools that apply their files again and again.
const (
	argoCD = "Argo CD"
	flux   = "Flux"
)

// MarkedBy returns the tool that regularly applies an object with these labels and annotations. It is empty if no tool has marked it.
// These marks are documented: Argo CD, "Resource Tracking"; Flux, "Kustomization" and "HelmRelease". Argo CD's default label,
// app.kubernetes.io/instance, proves nothing, since many others use it.
func MarkedBy[V any](labels, annotations map[string]V) string {
	has := func(marks map[string]V, key string) bool { _, found := marks[key]; return found }
	switch {
	case has(annotations, "argocd.argoproj.io/tracking-id"), has(labels, "argocd.argoproj.io/instance"):
		return argoCD
	case has(labels, "kustomize.toolkit.fluxcd.io/name"), has(labels, "helm.toolkit.fluxcd.io/name"):
		return flux
	}
	return ""
}

// ToolOf returns which of these tools a field manager belongs to, from the client's side or the server's; empty: to neither.
func ToolOf(manager string) string {
	switch {
	case strings.HasPrefix(manager, "argocd-"):
		return argoCD
	case manager == "kustomize-controller", manager == "helm-controller":
		return flux
	}
	return ""
}
