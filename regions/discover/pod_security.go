package discover

import (
	"slices"

	"quorate.dev/quorate/regions"
)

func (f ProposedCluster) isOpenShift() bool { return f.facts.Platform.OpenShift }

func (b *proposalBuilder) allOpenShift() bool {
	return len(b.clusters) > 0 && !slices.ContainsFunc(b.clusters, func(f ProposedCluster) bool { return !f.isOpenShift() })
}

// rendersPods reports whether quorate sets the security context of any pod, so that spec.podSecurity applies.
func (b *proposalBuilder) rendersPods() bool {
	return b.profile.HasBuiltinManifests() || b.usesInClusterDNS()
}

// writePodSecurity chooses the value that OpenShift's default SCC, restricted-v2, requires only if all clusters assign user IDs.
func (b *proposalBuilder) writePodSecurity(w *yamlWriter) {
	switch {
	case b.allOpenShift() && b.rendersPods():
		w.writeComment(2, "The clusters run OpenShift, which assigns user IDs per namespace and rejects pods that set their own.")
		w.writeLinef("  podSecurity: %s", regions.PodSecurityOpenShift)
	case b.profile.HasBuiltinManifests() && !b.profile.Topology.NonRoot:
		w.writeComment(2, "Pods run as non-root user 1000 to meet the restricted Pod Security Standard. On OpenShift, which assigns user "+
			"IDs per namespace, set podSecurity: openshift instead.")
		w.writeLinef("  podSecurity: %s", regions.PodSecurityRestricted)
	}
}

func (b *proposalBuilder) podSecurityTasks() []string {
	names := b.clusterNamesWhere(ProposedCluster.isOpenShift)
	if names == "" || b.allOpenShift() || !b.rendersPods() {
		return nil
	}
	command := "oc adm policy add-scc-to-user nonroot-v2 -n " + b.namespace()
	if b.profile.HasBuiltinManifests() {
		command += " -z " + b.choices.Name
	}
	if b.usesInClusterDNS() {
		command += " -z " + regions.DNSServerPodAccount(b.choices.Name)
	}
	if b.hasWebhook {
		command += " -z " + regions.EvictionWebhookName(b.choices.Name)
	}
	if b.profile.HasBuiltinManifests() && b.profile.Endpoints != nil {
		command += " -z default"
	}
	return []string{"in " + names + " (OpenShift), allow the fixed user IDs that the other clusters need. Create namespace " +
		b.namespace() + ", then run: " + command}
}
