package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// The overlay can add certificates to an etcd that runs from the user's own manifests, in the same two runs as with the profile's
// manifests. These checks refuse configurations that would keep a member from starting or becoming ready, or would lock out its clients.

// parseTLSStartup parses a pod template's command line. It returns false unless the database configures its certificates with flags.
func parseTLSStartup(c regions.Cluster, template map[string]any) (startup.PodTemplate, startup.Invocation, bool) {
	pods, err := startup.ParsePodTemplate(template, "", c.Namespace, c.DNSDomain())
	start, found := pods.FindInvocation()
	return pods, start, err == nil && found && len(start.Known.CommandLine.TLS.Listeners) > 0
}

// checkAdoptedDatabaseTLS checks a cluster whose replicas run the user's own manifests with hostnames from the overlay.
func checkAdoptedDatabaseTLS(ps *planState, b *planBuilder, s *targetCluster) {
	if !regions.HasRegionExpansion(ps.Topology) {
		return
	}
	for _, p := range s.pools {
		pods, start, found := parseTLSStartup(s.spec, podTemplate(s.desiredStatefulSet(p.name)))
		if !found || refuseCertificateSourceChange(ps, b, p) || !ps.Topology.MountsCertificates() {
			continue
		}
		refuseTLSChangeDuringExpansion(ps, b, p)
		refuseServicesMissingFromCertificate(ps, b, p)
		refuseVersionTooOldForTLS(b, p, pods, start)
		if flags := start.TLSFlags(); len(flags) > 0 {
			b.addRefusal(Refusal{
				Code: "certificates-in-base", Cluster: s.name,
				Message: fmt.Sprintf("%s: StatefulSet %s sets %s, which conflicts with `tls.mode: %s`", s.name, p.name, strings.Join(flags,
					", "), ps.Topology.Spec.TLS.Mode),
				Hint: "remove these flags from the container command: the overlay sets them through environment variables",
			})
		}
		refuseProbesWithoutCertificate(ps, b, p, pods.ProbesWithoutClientCert(start, profiles.ProgramName(ps.Profile.Client.Argv),
			ps.Topology.CertificatesDirectory()))
	}
}

// refuseCertificateSourceChange refuses to switch to or from certificates in the user's own manifests, and reports whether it did.
func refuseCertificateSourceChange(ps *planState, b *planBuilder, p *pool) bool {
	t := ps.Topology
	wanted := t.Spec.TLS.Mode == regions.TLSSecret
	if !ps.stage.IsInstalled() || p.live == nil || !p.anyPodRunsTemplate(func(template map[string]any) bool {
		_, start, found := parseTLSStartup(p.cluster.spec, template)
		return found && wanted != (start.AdvertisesHTTPS() && !mountsCertificates(t, template))
	}) {
		return false
	}
	runs, hint := "use certificates from your own manifests", "set tls.mode back to "+regions.TLSSecret
	if wanted {
		runs = "do not use certificates from your own manifests"
		hint = fmt.Sprintf("restore the previous tls settings. To add certificates to replicas that have none, set `tls: {mode: %s, "+
			"certificates: %s}` (mode \"%s\" also works)", regions.TLSBuiltin, regions.CertificatesOptional, regions.TLSCertManager)
	}
	b.addRefusal(Refusal{
		Code: "security-changed", Cluster: p.cluster.name, Hint: hint,
		Message: fmt.Sprintf("%s: the replicas of %s %s, but the topology sets `tls.mode: %s`. A rolling update cannot make this "+
			"change", p.cluster.name, b.plan.Deployment, runs, t.Spec.TLS.Mode),
	})
	return true
}

// refuseTLSChangeDuringExpansion refuses to change TLS settings in a run that also renames or adds replicas.
func refuseTLSChangeDuringExpansion(ps *planState, b *planBuilder, p *pool) {
	wanted := tlsLevelOf(ps.Topology, podTemplate(p.cluster.desiredStatefulSet(p.name)))
	if !ps.stage.IsInstalled() || p.live == nil ||
		!p.anyPodRunsTemplate(func(template map[string]any) bool { return tlsLevelOf(ps.Topology, template) != wanted }) {
		return
	}
	why := "this run also adds replicas"
	if old := ps.replicasWithLocalHostnames(); len(old) > 0 {
		why = "this run also changes the hostnames of " + formatReplicaCount(len(old))
	} else if !ps.addsReplicas() && !slices.ContainsFunc(regions.PendingMembershipChanges(ps.clusterStates...),
		func(m regions.MembershipChange) bool {
			return m.Kind == regions.MemberJoining
		}) {
		return
	}
	b.addRefusal(Refusal{
		Code: "certificates-later", Cluster: p.cluster.name,
		Message: fmt.Sprintf("%s: TLS settings must be changed in a separate run, but %s", p.cluster.name, why),
		Hint:    "restore the previous tls settings and let `quorate apply` finish. Then change the tls settings in a separate run",
	})
}

// refuseVersionTooOldForTLS refuses a version that does not support all of the overlay's environment variables, so that its members would
// reject each other.
func refuseVersionTooOldForTLS(b *planBuilder, p *pool, pods startup.PodTemplate, start startup.Invocation) {
	since := start.Known.CommandLine.TLS.Since
	for _, c := range pods.Spec.Containers {
		if version := profiles.ImageVersion(c.Image); c.Name == start.Container && version != "" && isOlderVersion(version, since) {
			b.addRefusal(Refusal{
				Code: "certificates-later", Cluster: p.cluster.name,
				Message: fmt.Sprintf("%s: quorate can manage certificates only for %s %s or later, but the image is %s", p.cluster.name,
					start.Known.CommandLine.Title, since, version),
				Hint: "restore the previous tls settings, and upgrade the database first",
			})
		}
	}
}

// refuseServicesMissingFromCertificate refuses certificates that would not be valid for a Service through which clients reach the replicas.
func refuseServicesMissingFromCertificate(ps *planState, b *planBuilder, p *pool) {
	listed := ps.Topology.Spec.TLS.Services
	var missing []string
	for _, object := range p.cluster.desired {
		if ref := RefOf(object); ref.IsBuiltinKind("Service") && !slices.Contains(listed, ref.Name) && serviceSelectsPods(object,
			p.cluster.desiredStatefulSet(p.name)) {
			missing = append(missing, texts.SafeValue(ref.Name))
		}
	}
	if len(missing) > 0 {
		all := slices.Sorted(slices.Values(slices.Concat(listed, missing)))
		b.addRefusal(Refusal{
			Code: "certificate-names", Cluster: p.cluster.name,
			Message: fmt.Sprintf("%s: the certificates would not be valid for Service %s", p.cluster.name, strings.Join(missing, ", ")),
			Hint:    "add to spec.tls: services: [" + strings.Join(all, ", ") + "]",
		})
	}
}

func serviceSelectsPods(service, sts map[string]any) bool {
	selector, _ := specOf(service)["selector"].(map[string]any)
	metadata, _ := podTemplate(sts)["metadata"].(map[string]any)
	labels, _ := metadata["labels"].(map[string]any)
	return len(selector) > 0 && !slices.ContainsFunc(slices.Collect(maps.Keys(selector)), func(key string) bool {
		return !strings.Contains(key, "kubernetes.io/pod-") && selector[key] != labels[key] // the controller adds these labels
	})
}

// refuseProbesWithoutCertificate refuses probes that fail once certificates are required. While they are optional, it only adds a note.
func refuseProbesWithoutCertificate(ps *planState, b *planBuilder, p *pool, probes []string) {
	if len(probes) == 0 {
		return
	}
	what := fmt.Sprintf("StatefulSet %s has probes that connect to port %d without a client certificate: %s", p.name,
		ps.Profile.SeedPort, texts.SafeLine(strings.Join(probes, ", ")))
	hint := ps.Profile.CommandLine.TLS.Probes + "; an exec probe can use the certificates in " + ps.Topology.CertificatesDirectory()
	if regions.RequiresCertificates(ps.Topology) {
		b.addRefusal(Refusal{Code: "probe-uncertified", Cluster: p.cluster.name, Message: p.cluster.name + ": " + what, Hint: hint})
	} else {
		b.addNote(p.cluster.name + ": " + what + ". Before you make certificates mandatory, " + hint)
	}
}
