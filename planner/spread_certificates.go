package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// The overlay can add certificates to an etcd that runs from the user's own manifests, in the same two runs as with the profile's
// manifests. These checks refuse configurations that would keep a member from starting or becoming ready, or would lock out its clients.

// startIn parses a pod template's command line. It returns false unless the database configures its certificates with flags.
func startIn(c regions.Cluster, template map[string]any) (startup.Pods, startup.Start, bool) {
	pods, err := startup.Of(template, "", c.Namespace, c.DNSDomain())
	start, found := pods.Start()
	return pods, start, err == nil && found && len(start.Known.Running.TLS.Listeners) > 0
}

// refuseOverOwn checks a cluster whose replicas run the user's own manifests with hostnames from the overlay.
func refuseOverOwn(pic *picture, d *draft, s *site) {
	if !regions.Spreads(pic.Topology) {
		return
	}
	for _, p := range s.pools {
		pods, start, found := startIn(s.cluster, podTemplate(s.desiredSet(p.name)))
		if !found || refuseOwnSecurity(pic, d, p) || !pic.Topology.MountsCertificates() {
			continue
		}
		refuseTooEarly(pic, d, p)
		refuseUnlistedServices(pic, d, p)
		refuseTooOld(d, p, pods, start)
		if flags := start.TLSFlags(); len(flags) > 0 {
			d.refuse(Refusal{
				Code: "certificates-in-base", Cluster: s.name,
				Message: fmt.Sprintf("%s: StatefulSet %s sets %s, which conflicts with `tls.mode: %s`", s.name, p.name, strings.Join(flags,
					", "), pic.Topology.Spec.TLS.Mode),
				Hint: "remove these flags from the container command: the overlay sets them through environment variables",
			})
		}
		refuseUncertified(pic, d, p, pods.Uncertified(start, pic.Profile.Client.Argv[0], pic.Topology.CertificatesDirectory()))
	}
}

// refuseOwnSecurity refuses to switch to or from certificates in the user's own manifests, and reports whether it did.
func refuseOwnSecurity(pic *picture, d *draft, p *pool) bool {
	t := pic.Topology
	wanted := t.Spec.TLS.Mode == regions.TLSSecret
	if !pic.initialised || p.live == nil || !p.anyRuns(func(template map[string]any) bool {
		_, start, found := startIn(p.site.cluster, template)
		return found && wanted != (start.Secure() && !mountsCertificates(t, template))
	}) {
		return false
	}
	runs, hint := "use certificates from your own manifests", "set tls.mode back to "+regions.TLSSecret
	if wanted {
		runs = "do not use certificates from your own manifests"
		hint = fmt.Sprintf("restore the previous tls settings. To add certificates to replicas that have none, set `tls: {mode: %s, "+
			"certificates: %s}` (mode \"%s\" also works)", regions.TLSBuiltin, regions.CertificatesOptional, regions.TLSCertManager)
	}
	d.refuse(Refusal{
		Code: "security-changed", Cluster: p.site.name, Hint: hint,
		Message: fmt.Sprintf("%s: the replicas of %s %s, but the topology sets `tls.mode: %s`. A rolling update cannot make this "+
			"change", p.site.name, d.plan.Deployment, runs, t.Spec.TLS.Mode),
	})
	return true
}

// refuseTooEarly refuses to change TLS settings in a run that also renames or adds replicas.
func refuseTooEarly(pic *picture, d *draft, p *pool) {
	wanted := securityOf(pic.Topology, podTemplate(p.site.desiredSet(p.name)))
	if !pic.initialised || p.live == nil ||
		!p.anyRuns(func(template map[string]any) bool { return securityOf(pic.Topology, template) != wanted }) {
		return
	}
	why := "this run also adds replicas"
	if old := pic.replicasWithLocalHostnames(); len(old) > 0 {
		why = "this run also changes the hostnames of " + replicaCount(len(old))
	} else if !pic.addsReplicas() && !slices.ContainsFunc(regions.Moving(pic.answers...), func(m regions.Move) bool {
		return m.Kind == regions.MoveJoins
	}) {
		return
	}
	d.refuse(Refusal{
		Code: "certificates-later", Cluster: p.site.name,
		Message: fmt.Sprintf("%s: TLS settings must be changed in a separate run, but %s", p.site.name, why),
		Hint:    "restore the previous tls settings and let `quorate apply` finish. Then change the tls settings in a separate run",
	})
}

// refuseTooOld refuses a version that does not support all of the overlay's environment variables, so that its members would reject each
// other.
func refuseTooOld(d *draft, p *pool, pods startup.Pods, start startup.Start) {
	since := start.Known.Running.TLS.Since
	for _, c := range pods.Spec.Containers {
		if version := kustomize.VersionOf(c.Image); c.Name == start.Container && version != "" && isBefore(version, since) {
			d.refuse(Refusal{
				Code: "certificates-later", Cluster: p.site.name,
				Message: fmt.Sprintf("%s: quorate can manage certificates only for %s %s or later, but the image is %s", p.site.name,
					start.Known.Running.Title, since, version),
				Hint: "restore the previous tls settings, and upgrade the database first",
			})
		}
	}
}

// refuseUnlistedServices refuses certificates that would not be valid for a Service through which clients reach the replicas.
func refuseUnlistedServices(pic *picture, d *draft, p *pool) {
	listed := pic.Topology.Spec.TLS.Services
	var missing []string
	for _, object := range p.site.desired {
		if ref := RefOf(object); ref.Is("Service") && !slices.Contains(listed, ref.Name) && leadsTo(object, p.site.desiredSet(p.name)) {
			missing = append(missing, regions.InLine(ref.Name))
		}
	}
	if len(missing) > 0 {
		all := slices.Sorted(slices.Values(slices.Concat(listed, missing)))
		d.refuse(Refusal{
			Code: "certificate-names", Cluster: p.site.name,
			Message: fmt.Sprintf("%s: the certificates would not be valid for Service %s", p.site.name, strings.Join(missing, ", ")),
			Hint:    "add to spec.tls: services: [" + strings.Join(all, ", ") + "]",
		})
	}
}

func leadsTo(service, set map[string]any) bool {
	spec, _ := service["spec"].(map[string]any)
	selector, _ := spec["selector"].(map[string]any)
	metadata, _ := podTemplate(set)["metadata"].(map[string]any)
	labels, _ := metadata["labels"].(map[string]any)
	return len(selector) > 0 && !slices.ContainsFunc(slices.Collect(maps.Keys(selector)), func(key string) bool {
		return !strings.Contains(key, "kubernetes.io/pod-") && selector[key] != labels[key] // the controller adds these labels
	})
}

// refuseUncertified refuses probes that fail once certificates are required. While they are optional, it only adds a note.
func refuseUncertified(pic *picture, d *draft, p *pool, probes []string) {
	if len(probes) == 0 {
		return
	}
	what := fmt.Sprintf("StatefulSet %s has probes that connect to port %d without a client certificate: %s", p.name,
		pic.Profile.SeedPort, regions.OneLine(strings.Join(probes, ", ")))
	hint := pic.Profile.Running.TLS.Probes + "; an exec probe can use the certificates in " + pic.Topology.CertificatesDirectory()
	if regions.RequiresCertificates(pic.Topology) {
		d.refuse(Refusal{Code: "probe-uncertified", Cluster: p.site.name, Message: p.site.name + ": " + what, Hint: hint})
	} else {
		d.note(p.site.name + ": " + what + ". Before you make certificates mandatory, " + hint)
	}
}
