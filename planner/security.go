package planner

import (
	"slices"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// security tells whether replicas authenticate each other with certificates.
type security int

const (
	insecure  security = iota
	eitherWay          // has certificates, but also accepts peers without any
	secure
)

func understand(a, b security) bool { return max(a, b)-min(a, b) <= 1 }

const certificatesAnnotation = "quorate.dev/tls"

func securityOf(t *regions.Topology, template map[string]any) security {
	metadata, _ := template["metadata"].(map[string]any)
	annotations, _ := metadata["annotations"].(map[string]any)
	switch {
	case !mountsCertificates(t, template):
		return insecure
	case annotations[certificatesAnnotation] == regions.CertificatesOptional:
		return eitherWay
	}
	return secure
}

// mountsCertificates reports whether a pod template mounts the Secret with the trust bundle.
func mountsCertificates(t *regions.Topology, template map[string]any) bool {
	alone, among := certificatesIn(t, template)
	return alone || among
}

// certificatesIn reports whether a pod template mounts that Secret directly, or in a projected volume together with cert-manager's
// Secrets.
func certificatesIn(t *regions.Topology, template map[string]any) (alone, among bool) {
	spec, _ := template["spec"].(map[string]any)
	volumes, _ := spec["volumes"].([]any)
	name := regions.CertificatesName(t.Metadata.Name)
	for _, v := range volumes {
		volume, _ := v.(map[string]any)
		secret, _ := volume["secret"].(map[string]any)
		projected, _ := volume["projected"].(map[string]any)
		sources, _ := projected["sources"].([]any)
		alone = alone || secret["secretName"] == name
		among = among || slices.ContainsFunc(sources, func(s any) bool {
			source, _ := s.(map[string]any)
			secret, _ := source["secret"].(map[string]any)
			return secret["name"] == name
		})
	}
	return alone, among
}

// Commands returns the profile with commands that every replica can run: without TLS while any replica lacks certificates.
func (in Input) Commands() kustomize.Profile {
	for _, state := range in.states() {
		for _, pod := range state.Pods {
			if RunsInsecurely(in.Topology, state, pod) {
				return in.Profile.Plain()
			}
		}
	}
	return in.Profile
}

// RunsInsecurely reports whether a pod was started without certificates, regardless of its StatefulSet's current template.
func RunsInsecurely(t *regions.Topology, state regions.ClusterState, pod regions.PodState) bool {
	template := templateOf(state, pod)
	return template != nil && securityOf(t, template) == insecure
}

// NoneSecure reports whether no replica in any cluster has certificates, so that previously trusted CAs do not matter.
func NoneSecure(t *regions.Topology, states []regions.ClusterState) bool {
	return !slices.ContainsFunc(states, func(state regions.ClusterState) bool {
		return slices.ContainsFunc(state.Pods, func(pod regions.PodState) bool { return !RunsInsecurely(t, state, pod) })
	})
}

// templateOf returns the template that a pod was created from, or nil if it no longer exists.
func templateOf(state regions.ClusterState, pod regions.PodState) map[string]any {
	if set := FindSet(state, pod.ID.Pool); set != nil {
		for _, r := range set.Revisions {
			if r.Name == pod.Revision {
				return r.Template
			}
		}
	}
	return nil
}

// CommandsIn returns the profile with commands that one pod can run.
func CommandsIn(t *regions.Topology, profile kustomize.Profile, pod map[string]any) kustomize.Profile {
	if securityOf(t, pod) == insecure {
		return profile.Plain()
	}
	return profile
}
