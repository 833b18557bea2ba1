package planner

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// An adopted database keeps its own Secrets, which quorate neither reads nor copies. Before a multi-region expansion, quorate therefore
// reads the certificates from the replicas, and checks that the new clusters have Secrets with the same names.

// UserSecrets has the results of the checks on an adopted database's Secrets.
type UserSecrets struct {
	// Certificates has an entry for each replica from ReplicasToCheckCertificates.
	Certificates map[regions.ReplicaID]UserCertificate
	// Exist reports, by cluster, whether each Secret from SecretsToCheck exists. It omits Secrets that may not be read.
	Exist map[string]map[string]bool
	// CronJobs are those of the clusters of ClustersToCheckForRotators. CronJobErrors has the reason where they could not be listed.
	CronJobs      map[string][]map[string]any
	CronJobErrors map[string]string
}

// UserCertificate has the PEM chain that a replica serves, and the mounted chain and trust bundle, which it may not have loaded yet.
// Unknown values are empty.
type UserCertificate struct {
	Served, File, Trusted string
	// Peer is the chain that it serves to peers, if that can differ. ReadError is the reason why both chains could not be read.
	Peer, ReadError string
}

func usesUserSecrets(in Input) bool {
	return regions.HasRegionExpansion(in.Topology) && !in.Topology.MountsCertificates() && !in.Offline
}

// ReplicasToCheckCertificates returns the replicas whose certificates must be valid for a new hostname.
func ReplicasToCheckCertificates(in Input) []regions.ReplicaID {
	if !usesUserSecrets(in) || !in.Topology.Secure() {
		return nil
	}
	ps := newPlanState(in)
	return slices.DeleteFunc(ps.replicasWithLocalHostnames(), func(id regions.ReplicaID) bool {
		pod := FindPod(in.observationOf(id.Cluster).State, id)
		return pod == nil || !pod.Running()
	})
}

// SecretsToCheck returns, for each cluster without replicas, the Secrets that its pods need and that its overlay does not create.
func SecretsToCheck(in Input) map[string][]string {
	out := map[string][]string{}
	for _, o := range in.availableObservations() {
		if !usesUserSecrets(in) || len(o.State.AllPods()) > 0 {
			continue
		}
		var needed, made []string
		for _, object := range in.Desired[o.Cluster] {
			switch ref := RefOf(object); {
			case ref.IsBuiltinKind("Secret"):
				made = append(made, ref.Name)
			case isCertificate(ref):
				made = append(made, fieldText(object, "spec.secretName"))
			case ref.IsBuiltinKind("StatefulSet"):
				pods, _ := startup.ParsePodTemplate(podTemplate(object), "", "", "") // a broken template is refused elsewhere
				needed = append(needed, requiredSecrets(pods.Spec)...)
			}
		}
		if names := slices.Compact(slices.Sorted(slices.Values(lists.Difference(needed, made)))); len(names) > 0 {
			out[o.Cluster] = names
		}
	}
	return out
}

func requiredSecrets(spec corev1.PodSpec) []string {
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
		visitEnvSecrets(c, need)
	}
	return out
}

func visitEnvSecrets(c corev1.Container, need func(name string, optional *bool)) {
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
func refuseMissingSecrets(ps *planState, b *planBuilder) {
	required := SecretsToCheck(ps.Input)
	for _, s := range ps.clusters {
		var missing, unknown []string
		for _, name := range required[s.name] {
			if exists, known := ps.UserSecrets.Exist[s.name][name]; !known {
				unknown = append(unknown, texts.SafeValue(name))
			} else if !exists {
				missing = append(missing, texts.SafeValue(name))
			}
		}
		if len(unknown) > 0 {
			b.addNote(fmt.Sprintf("%s: could not check whether namespace %s has Secret %s, which the pods need to start", s.name,
				s.spec.Namespace, strings.Join(unknown, ", ")))
		}
		if len(missing) > 0 {
			b.addRefusal(Refusal{
				Code: "secret-missing", Cluster: s.name,
				Message: fmt.Sprintf("%s: namespace %s has no Secret %s, which the pods need to start", s.name, s.spec.Namespace,
					strings.Join(missing, ", ")),
				Hint: "create the Secret in that cluster (create the namespace first if it is missing). quorate does not copy Secrets " +
					"between clusters" + ps.newCertificatesHint(s),
			})
		}
	}
}

func (ps *planState) newCertificatesHint(s *targetCluster) string {
	if !ps.Topology.Secure() {
		return ""
	}
	if rules, found := ps.peerRulesOfCluster(s); found {
		return ". Issue the certificates from the same CAs: " + rules.describeRequiredNames(s.name, nil)
	}
	return ". The certificate for these replicas must be issued by the same CA as the other replicas' certificates. It must also be " +
		"valid for " + strings.Join(wildcardNames(ps.Topology, s.name), " ")
}

// wildcardNames returns wildcards that cover all DNS names of the replicas in these clusters.
func wildcardNames(t *regions.Topology, clusters ...string) []string {
	zone := strings.TrimSuffix(dns.Canonical(t.Spec.DNS.Zone), ".")
	out := []string{"*." + zone}
	for _, cluster := range clusters {
		out = append(out, "*."+cluster+"."+zone)
	}
	return out
}

// hostnamesDuringExpansion includes all seed DNS names, because any of them may point to the replica as members change.
func (ps *planState) hostnamesDuringExpansion(id regions.ReplicaID) []string {
	t := ps.Topology
	out := slices.Compact([]string{CurrentHostname(t, ps.observationOf(id.Cluster).State, id), Hostname(t, id)})
	for seed := 0; seed < len(ps.seeds) && !t.UsesMemberList(); seed++ {
		out = append(out, strings.TrimSuffix(dns.SeedName(t.Spec.DNS.Zone, seed), "."))
	}
	return out
}

func leafCertificate(chain string) *x509.Certificate {
	if all, err := regions.ParseCertificates([]byte(chain)); err == nil && len(all) > 0 {
		return all[0]
	}
	return nil
}

func certificateSANs(leaf *x509.Certificate) []string {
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
func (ps *planState) userCertificateProblem(id regions.ReplicaID, cert UserCertificate) string {
	served, next := leafCertificate(cert.Served), leafCertificate(cert.File)
	if next == nil {
		next = served
	}
	var missing []string
	for _, name := range slices.Concat(ps.hostnamesDuringExpansion(id), certificateSANs(served)) {
		if next.VerifyHostname(name) != nil && !slices.Contains(next.DNSNames, name) && !slices.Contains(missing, texts.SafeValue(name)) {
			missing = append(missing, texts.SafeValue(name))
		}
	}
	if len(missing) > 0 {
		return "is not valid for " + strings.Join(missing, ", ")
	}
	for _, chain := range []string{cert.File, cert.Served} { // replicas with either must interoperate
		held := certificates.ClusterFiles{Trusted: cert.Trusted, Chains: map[string]string{"": chain}}
		if leaf := leafCertificate(chain); leaf != nil && cert.Trusted != "" {
			if why := held.DescribeProblem(certificates.Requirement{User: leaf.Subject.CommonName, Server: true}, nil, ps.Now); why != "" {
				return texts.SafeLine(why) + " (checked against the CAs mounted in the pod)"
			}
		}
	}
	return ""
}

// checkUserCertificates refuses to give a replica a hostname for which its certificate is not valid.
func checkUserCertificates(ps *planState, b *planBuilder) {
	checkCertificateRotators(ps, b)
	if len(ps.Profile.CommandLine.TLS.Listeners) > 0 {
		checkMemberCertificates(ps, b)
		return
	}
	var unchecked []regions.ReplicaID
	for _, id := range ReplicasToCheckCertificates(ps.Input) {
		cert := ps.UserSecrets.Certificates[id]
		if leafCertificate(cert.Served) == nil && leafCertificate(cert.File) == nil {
			unchecked = append(unchecked, id)
		} else if why := ps.userCertificateProblem(id, cert); why != "" {
			b.addRefusal(Refusal{
				Code: "certificate-names", Cluster: id.Cluster, Message: "the certificate of " + id.String() + " " + why,
				Hint: ps.reissueUserCertificateHint(cert),
			})
		}
	}
	if len(unchecked) > 0 {
		b.addNote("could not check whether the certificates of " + joinIDs(unchecked) + " are valid for their new hostnames; the run " +
			"checks " +
			"this before restarting any replica")
	}
}

// reissueUserCertificateHint lists the names for a single certificate that covers the replicas in all clusters.
func (ps *planState) reissueUserCertificateHint(cert UserCertificate) string {
	has := certificateSANs(leafCertificate(cert.Served))
	if has == nil {
		has = certificateSANs(leafCertificate(cert.File))
	}
	var words []string
	for _, name := range append(has, lists.Difference(wildcardNames(ps.Topology, regions.ClusterNames(ps.Topology)...), has)...) {
		words = append(words, ShellQuote(texts.SafeValue(name)))
	}
	tools := "cert-manager: dnsNames and ipAddresses"
	if by := ps.Profile.Certificates.IssuedBy; by != "" {
		tools = "`" + by + "`, or " + tools
	}
	return "issue a certificate for " + strings.Join(words, " ") + " from the same CA (" + tools + "), and update the Secret that the " +
		"pods mount. Pods receive the certificate within about two minutes. If the pods copy their certificates at startup, also run " +
		"`quorate restart` with the previous topology"
}

// reloadUserCertificates makes the replicas load renewed certificates that are already mounted.
func reloadUserCertificates(ps *planState, b *planBuilder) {
	stale := slices.DeleteFunc(ReplicasToCheckCertificates(ps.Input), func(id regions.ReplicaID) bool {
		cert := ps.UserSecrets.Certificates[id]
		file := leafCertificate(cert.File)
		return file == nil || file.Equal(leafCertificate(cert.Served))
	})
	if len(stale) > 0 && len(ps.Profile.Certificates.Reload) > 0 {
		b.chainStep(Step{
			ID: "reload", Kind: KindHook, Summary: "Reload the certificates of " + joinIDs(stale) + " (no restart)",
			Why: "the mounted certificates are valid for the new hostnames", Payload: Payload{Hook: HookReload, Targets: stale},
		})
	}
}
