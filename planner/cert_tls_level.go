package planner

import (
	"slices"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// tlsLevel indicates whether replicas authenticate each other with certificates.
type tlsLevel int

const (
	tlsDisabled tlsLevel = iota
	tlsOptional          // has certificates, but also accepts peers without any
	tlsRequired
)

func areTLSLevelsCompatible(a, b tlsLevel) bool { return max(a, b)-min(a, b) <= 1 }

const optionalTLSAnnotation = "quorate.dev/tls"

func tlsLevelOf(t *regions.Topology, template map[string]any) tlsLevel {
	metadata, _ := template["metadata"].(map[string]any)
	annotations, _ := metadata["annotations"].(map[string]any)
	switch {
	case !mountsCertificates(t, template):
		return tlsDisabled
	case annotations[optionalTLSAnnotation] == regions.CertificatesOptional:
		return tlsOptional
	}
	return tlsRequired
}

// mountsCertificates reports whether a pod template mounts the Secret with the trust bundle.
func mountsCertificates(t *regions.Topology, template map[string]any) bool {
	direct, viaProjection := certificateSecretMounts(t, template)
	return direct || viaProjection
}

// certificateSecretMounts reports whether a pod template mounts that Secret directly, or in a projected volume together with cert-manager's
// Secrets.
func certificateSecretMounts(t *regions.Topology, template map[string]any) (direct, viaProjection bool) {
	volumes, _ := specOf(template)["volumes"].([]any)
	name := regions.CertificatesName(t.Metadata.Name)
	for _, v := range volumes {
		volume, _ := v.(map[string]any)
		secret, _ := volume["secret"].(map[string]any)
		projected, _ := volume["projected"].(map[string]any)
		sources, _ := projected["sources"].([]any)
		direct = direct || secret["secretName"] == name
		viaProjection = viaProjection || slices.ContainsFunc(sources, func(s any) bool {
			source, _ := s.(map[string]any)
			secret, _ := source["secret"].(map[string]any)
			return secret["name"] == name
		})
	}
	return direct, viaProjection
}

// EffectiveProfile returns the profile with commands that every replica can run: without TLS while any replica lacks certificates.
func (in Input) EffectiveProfile() profiles.Profile {
	for _, state := range in.availableStates() {
		for _, pod := range state.AllPods() {
			if RunsWithoutTLS(in.Topology, state, pod) {
				return in.Profile.WithoutTLS()
			}
		}
	}
	return in.Profile
}

// RunsWithoutTLS reports whether a pod was started without certificates, regardless of its StatefulSet's current template.
func RunsWithoutTLS(t *regions.Topology, state regions.ClusterState, pod regions.PodState) bool {
	template := templateOfPod(state, pod)
	return template != nil && tlsLevelOf(t, template) == tlsDisabled
}

// NoReplicaUsesTLS reports whether no replica in any cluster has certificates, so that previously trusted CAs do not matter.
func NoReplicaUsesTLS(t *regions.Topology, states []regions.ClusterState) bool {
	return !slices.ContainsFunc(states, func(state regions.ClusterState) bool {
		return slices.ContainsFunc(state.AllPods(), func(pod regions.PodState) bool { return !RunsWithoutTLS(t, state, pod) })
	})
}

// templateOfPod returns the template that a pod was created from, or nil if it no longer exists.
func templateOfPod(state regions.ClusterState, pod regions.PodState) map[string]any {
	if sts := FindStatefulSet(state, pod.ID.Pool); sts != nil {
		for _, r := range sts.Revisions {
			if r.Name == pod.Revision {
				return r.Template
			}
		}
	}
	return nil
}

// EffectiveProfileForPod returns the profile with commands that one pod can run.
func EffectiveProfileForPod(t *regions.Topology, profile profiles.Profile, pod map[string]any) profiles.Profile {
	if tlsLevelOf(t, pod) == tlsDisabled {
		return profile.WithoutTLS()
	}
	return profile
}
