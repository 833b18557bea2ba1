package planner

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// An adopted database keeps its own Secrets, which quorate neither reads nor copies. Before a multi-region expansion, quorate therefore
// reads the certificates from the replicas, and checks that the new clusters have Secrets with the same names.

// OwnSecrets has the results of the checks on an adopted database's Secrets.
type OwnSecrets struct {
	// Certificates has an entry for each replica from ReplicasToCheckCertificates.
	Certificates map[regions.ReplicaID]OwnCertificate
	// Exist reports, by cluster, whether each Secret from SecretsToCheck exists. It omits Secrets that may not be read.
	Exist map[string]map[string]bool
	// CronJobs are those of the clusters of ClustersToCheckForRotators. CronJobErrors has the reason where they could not be listed.
	CronJobs      map[string][]map[string]any
	CronJobErrors map[string]string
}

// OwnCertificate has the PEM chain that a replica serves, and the mounted chain and trust bundle, which it may not have loaded yet.
// Unknown values are empty.
type OwnCertificate struct {
	Shown, File, Trusted string
	// Peer is the chain that it serves to peers, if that can differ. Unseen is the reason why both chains could not be read.
	Peer, Unseen string
}

func keepsOwnSecrets(in Input) bool {
	return regions.Spreads(in.Topology) && !in.Topology.MountsCertificates() && !in.Offline
}

// CertificatesAsks returns the replicas whose certificates must be valid for a new hostname.
func CertificatesAsks(in Input) []regions.ReplicaID {
	if !keepsOwnSecrets(in) || !in.Topology.Secure() {
		return nil
	}
	pic := newPicture(in)
	return slices.DeleteFunc(pic.replicasWithLocalHostnames(), func(id regions.ReplicaID) bool {
		pod := FindPod(in.seen(id.Cluster).State, id)
		return pod == nil || !pod.Running()
	})
}

// SecretsAsks returns, for each cluster without replicas, the Secrets that its pods need and that its overlay does not create.
func SecretsAsks(in Input) map[string][]string {
	out := map[string][]string{}
	for _, o := range in.present() {
		if !keepsOwnSecrets(in) || len(o.State.Pods) > 0 {
			continue
		}
		var needed, made []string
		for _, object := range in.Desired[o.Cluster] {
			switch ref := RefOf(object); {
			case ref.Is("Secret"):
				made = append(made, ref.Name)
			case isCertificate(ref):
				made = append(made, textAt(object, "spec.secretName"))
			case ref.Is("StatefulSet"):
				pods, _ := startup.Of(podTemplate(object), "", "", "") // a broken template is refused elsewhere
				needed = append(needed, secretsOf(pods.Spec)...)
			}
		}
		if names := slices.Compact(slices.Sorted(slices.Values(without(needed, made)))); len(names) > 0 {
			out[o.Cluster] = names
		}
	}
	return out
}

func secretsOf(spec corev1.PodSpec) []string {
	var out []string
	need := func(name string, optional *bool) {
		if optional == nil || !*optional {
			out = append(out, name)
		}
	}
	for _, v := range spec.Volumes {
		if v.Secret != nil {
			need(v.Secret.SecretName, v.Secret.Optional)
		}
		for i := 0; v.Projected != nil && i < len(v.Projected.Sources); i++ {
			if s := v.Projected.Sources[i].Secret; s != nil {
				need(s.Name, s.Optional)
			}
		}
	}
	for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
		secretsInVariables(c, need)
	}
	return out
}

func secretsInVariables(c corev1.Container, need func(name string, optional *bool)) {
	for _, v := range c.Env {
		if v.ValueFrom != nil && v.ValueFrom.SecretKeyRef != nil {
			need(v.ValueFrom.SecretKeyRef.Name, v.ValueFrom.SecretKeyRef.Optional)
		}
	}
	for _, from := range c.EnvFrom {
		if from.SecretRef != nil {
			need(from.SecretRef.Name, from.SecretRef.Optional)
		}
	}
}

// refuseMissingSecrets refuses new clusters in which no pod could start.
func refuseMissingSecrets(pic *picture, d *draft) {
	asks := SecretsAsks(pic.Input)
	for _, s := range pic.sites {
		var missing, unknown []string
		for _, name := range asks[s.name] {
			if exists, known := pic.OwnSecrets.Exist[s.name][name]; !known {
				unknown = append(unknown, regions.InLine(name))
			} else if !exists {
				missing = append(missing, regions.InLine(name))
			}
		}
		if len(unknown) > 0 {
			d.note(fmt.Sprintf("%s: could not check whether namespace %s has Secret %s, which the pods need to start", s.name,
				s.cluster.Namespace, strings.Join(unknown, ", ")))
		}
		if len(missing) > 0 {
			d.refuse(Refusal{
				Code: "secret-missing", Cluster: s.name,
				Message: fmt.Sprintf("%s: namespace %s has no Secret %s, which the pods need to start", s.name, s.cluster.Namespace,
					strings.Join(missing, ", ")),
				Hint: "create the Secret in that cluster (create the namespace first if it is missing). quorate does not copy Secrets " +
					"between clusters" + pic.newCertificatesHint(s),
			})
		}
	}
}

func (pic *picture) newCertificatesHint(s *site) string {
	if !pic.Topology.Secure() {
		return ""
	}
	if rules, found := pic.peerRulesOfCluster(s); found {
		return ". Issue the certificates from the same CAs: " + rules.needs(s.name, nil)
	}
	return ". The certificate for these replicas must be issued by the same CA as the other replicas' certificates. It must also be " +
		"valid for " + strings.Join(wildcards(pic.Topology, s.name), " ")
}

// wildcards returns wildcards that cover all DNS names of the replicas in these clusters.
func wildcards(t *regions.Topology, clusters ...string) []string {
	zone := strings.TrimSuffix(dns.Canonical(t.Spec.DNS.Zone), ".")
	out := []string{"*." + zone}
	for _, cluster := range clusters {
		out = append(out, "*."+cluster+"."+zone)
	}
	return out
}

// hostnamesDuringExpansion includes all seed DNS names, because any of them may point to the replica as members change.
func (pic *picture) hostnamesDuringExpansion(id regions.ReplicaID) []string {
	t := pic.Topology
	out := slices.Compact([]string{HostNow(t, pic.seen(id.Cluster).State, id), Host(t, id)})
	for slot := 0; slot < len(pic.slots) && !t.ListsMembers(); slot++ {
		out = append(out, strings.TrimSuffix(dns.SlotName(t.Spec.DNS.Zone, slot), "."))
	}
	return out
}

func leafOf(chain string) *x509.Certificate {
	if all, err := certificates.Parse([]byte(chain)); err == nil && len(all) > 0 {
		return all[0]
	}
	return nil
}

func namesIn(leaf *x509.Certificate) []string {
	if leaf == nil {
		return nil
	}
	out := slices.Clone(leaf.DNSNames)
	for _, address := range leaf.IPAddresses {
		out = append(out, address.String())
	}
	return out
}

// userCertificateProblem explains why a replica's next certificate is unusable, or returns "". That is the mounted certificate, which
// must also keep the names of the served one, because clients use them.
func (pic *picture) userCertificateProblem(id regions.ReplicaID, own OwnCertificate) string {
	shown, next := leafOf(own.Shown), leafOf(own.File)
	if next == nil {
		next = shown
	}
	var lacks []string
	for _, name := range slices.Concat(pic.hostnamesDuringExpansion(id), namesIn(shown)) {
		if next.VerifyHostname(name) != nil && !slices.Contains(next.DNSNames, name) && !slices.Contains(lacks, regions.InLine(name)) {
			lacks = append(lacks, regions.InLine(name))
		}
	}
	if len(lacks) > 0 {
		return "is not valid for " + strings.Join(lacks, ", ")
	}
	for _, chain := range []string{own.File, own.Shown} { // replicas with either must interoperate
		held := certificates.Held{Trusted: own.Trusted, Chains: map[string]string{"": chain}}
		if leaf := leafOf(chain); leaf != nil && own.Trusted != "" {
			if why := held.Problem(certificates.Wanted{User: leaf.Subject.CommonName, Server: true}, nil, pic.Now); why != "" {
				return regions.OneLine(why) + " (checked against the CAs mounted in the pod)"
			}
		}
	}
	return ""
}

// refuseOwnCertificates refuses to give a replica a hostname for which its certificate is not valid.
func refuseOwnCertificates(pic *picture, d *draft) {
	checkCertificateRotators(pic, d)
	if len(pic.Profile.Running.TLS.Listeners) > 0 {
		refuseMemberCertificates(pic, d)
		return
	}
	var unseen []regions.ReplicaID
	for _, id := range CertificatesAsks(pic.Input) {
		own := pic.OwnSecrets.Certificates[id]
		if leafOf(own.Shown) == nil && leafOf(own.File) == nil {
			unseen = append(unseen, id)
		} else if why := pic.userCertificateProblem(id, own); why != "" {
			d.refuse(Refusal{
				Code: "certificate-names", Cluster: id.Cluster, Message: "the certificate of " + id.String() + " " + why,
				Hint: pic.reissueUserCertificateHint(own),
			})
		}
	}
	if len(unseen) > 0 {
		d.note("could not check whether the certificates of " + joinIDs(unseen) + " are valid for their new hostnames; the run checks " +
			"this before restarting any replica")
	}
}

// reissueUserCertificateHint lists the names for a single certificate that covers the replicas in all clusters.
func (pic *picture) reissueUserCertificateHint(own OwnCertificate) string {
	has := namesIn(leafOf(own.Shown))
	if has == nil {
		has = namesIn(leafOf(own.File))
	}
	var words []string
	for _, name := range append(has, without(wildcards(pic.Topology, regions.ClusterNames(pic.Topology)...), has)...) {
		words = append(words, ShellWord(regions.InLine(name)))
	}
	how := "cert-manager: dnsNames and ipAddresses"
	if by := pic.Profile.Certificates.IssuedBy; by != "" {
		how = "`" + by + "`, or " + how
	}
	return "issue a certificate for " + strings.Join(words, " ") + " from the same CA (" + how + "), and update the Secret that the " +
		"pods mount. Pods receive the certificate within about two minutes. If the pods copy their certificates at startup, also run " +
		"`quorate restart` with the previous topology"
}

// reloadOwn makes the replicas load renewed certificates that are already mounted.
func reloadOwn(pic *picture, d *draft) {
	stale := slices.DeleteFunc(CertificatesAsks(pic.Input), func(id regions.ReplicaID) bool {
		own := pic.OwnSecrets.Certificates[id]
		file := leafOf(own.File)
		return file == nil || file.Equal(leafOf(own.Shown))
	})
	if len(stale) > 0 && len(pic.Profile.Certificates.Reload) > 0 {
		d.link(Step{
			ID: "reload", Kind: KindHook, Summary: "Reload the certificates of " + joinIDs(stale) + " (no restart)",
			Why: "the mounted certificates are valid for the new hostnames", Payload: Payload{Hook: HookReload, Targets: stale},
		})
	}
}
