package planner

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// useBrought refuses invalid user-provided certificates before any replica depends on them, and makes the replicas load new ones.
// Certificates that cert-manager has yet to issue get the same checks as soon as they exist.
func useBrought(pic *picture, d *draft) {
	for _, p := range regions.CheckAlsoTrust(pic.Topology, pic.Now) {
		d.note(p.Message + "; " + p.Hint + " (" + p.Code + ")")
	}
	issued := issuanceOf(pic)
	if !issued.anew {
		refuseUnfit(pic, d)
		noteAuthorityEnds(pic, d)
	}
	if regions.HandsOn(pic.Topology) {
		issued.handOn(d)
		return
	}
	refuseNewIssuer(pic, d)
	refuseUnhanded(pic, d)
	issued.steps(d, "", "Load the externally issued certificates in %s", func(s *site) string {
		if issued.awaited || s.unproven() || certificates.Changed(pic.Topology, s.name, pic.answers) {
			return "new certificates were issued"
		}
		return ""
	})
}

func refuseUnfit(pic *picture, d *draft) {
	for _, s := range pic.sites {
		if len(certificates.Awaited(pic.Topology, s.name, pic.answers)) > 0 && pic.Topology.AsksCertManager() {
			continue
		}
		for _, why := range UnfitCertificates(pic.Topology, pic.slots, s.name, pic.answers, pic.Now) {
			hint := pic.renewalHint(s)
			if strings.Contains(why, certificates.IncompleteChain) {
				hint = "correct the Secret or its issuer, then re-run. Each certificate file needs the certificate followed by its " +
					"intermediate CAs, and ca.crt needs the root CA"
			}
			d.refuse(Refusal{Code: "certificates-unfit", Cluster: s.name, Message: s.name + ": " + why, Hint: hint})
		}
	}
}

// renewalHint asks for a longer-lived CA if the current one expires too early, and otherwise lists the required names.
func (pic *picture) renewalHint(s *site) string {
	if first, _ := certificates.Lasts(pic.Topology, s.name, pic.answers); first.Authority != "" {
		return HowToRenew(pic.Topology, s.name)
	}
	return "the replicas' certificate must be valid for " + strings.Join(certificates.Names(pic.Topology, s.cluster),
		", ") + " and 127.0.0.1"
}

// UnfitCertificates validates the user-provided certificates of a cluster, and returns one sentence per problem.
func UnfitCertificates(
	t *regions.Topology, slots []regions.ReplicaID, cluster string, states []regions.ClusterState, now time.Time,
) []string {
	var names []string
	for _, n := range dns.Names(t, slots) {
		if slices.Contains(n.Clusters(), cluster) {
			names = append(names, n.Name)
		}
	}
	c, _ := t.ClusterByName(cluster)
	if NoneSecure(t, states) {
		states = withoutUsed(states)
	}
	out := certificates.Unfit(t, cluster, states, names, now)
	if at := slices.IndexFunc(states, func(s regions.ClusterState) bool { return s.Cluster == cluster }); at >= 0 {
		if why := shortLived(t, states[at], states); why != "" {
			out = append(out, why)
		}
	}
	for i, why := range out {
		out[i] = fmt.Sprintf("in namespace %s, %s", c.Namespace, why)
	}
	return out
}

// withoutUsed returns the states without the certificates that the replicas used before.
func withoutUsed(states []regions.ClusterState) []regions.ClusterState {
	out := slices.Clone(states)
	for i, s := range out {
		if s.Certificates != nil {
			out[i].Certificates = &regions.CertificatesState{Brought: s.Certificates.Brought, HandedOn: s.Certificates.HandedOn}
		}
	}
	return out
}

// refuseNewIssuer refuses an issuer change until all replicas trust both CAs, because the new issuer signs immediately.
func refuseNewIssuer(pic *picture, d *draft) {
	for _, s := range pic.sites {
		for _, o := range s.objects {
			if !isCertificate(o.Ref) || o.Live == nil || issuerOf(o.Live) == issuerOf(o.After) || pic.allClustersTrustBothCAs() {
				continue
			}
			d.refuse(Refusal{
				Code: "issuer-changed", Cluster: s.name,
				Message: fmt.Sprintf("%s: the issuer of Certificate/%s would change, but not all replicas trust both the old and the "+
					"new CA", s.name, o.Ref.Name),
				Hint: "keep the previous issuer, add both CA certificates to tls.alsoTrust, and run `quorate apply`; then change the " +
					"issuer",
			})
		}
	}
}

// refuseUnhanded refuses to remove tls.handOn while renewed certificates await distribution. Without that field, cert-manager writes the
// mounted Secret directly, possibly with certificates from a CA that is not trusted yet.
func refuseUnhanded(pic *picture, d *draft) {
	for _, s := range pic.sites {
		if certificates.Newer(s.state.Certificates).IsZero() || !slices.ContainsFunc(s.objects, endsHandingOn) {
			continue
		}
		d.refuse(Refusal{
			Code: "issuer-changed", Cluster: s.name,
			Message: s.name + ": cannot remove tls.handOn yet. Renewed certificates are waiting to be distributed, and some replicas " +
				"may not trust the CA that issued them",
			Hint: "keep `tls.handOn: " + regions.HandOnEnabled + "` in the topology and run `quorate certs renew` to distribute the " +
				"certificates. Then remove tls.handOn",
		})
	}
}

// endsHandingOn reports whether the change makes cert-manager write directly to the Secret that the pods mount.
func endsHandingOn(o regions.ObjectState) bool {
	if !isCertificate(o.Ref) || o.Live == nil || o.After == nil {
		return false
	}
	live, _ := o.Live["spec"].(map[string]any)
	after, _ := o.After["spec"].(map[string]any)
	return live["secretName"] != after["secretName"] && after["secretName"] == o.Ref.Name
}

func issuerOf(certificate map[string]any) string {
	spec, _ := certificate["spec"].(map[string]any)
	issuer, _ := spec["issuerRef"].(map[string]any)
	return fmt.Sprint(issuer["kind"], "/", issuer["name"])
}

// allClustersTrustBothCAs reports whether tls.alsoTrust includes the current issuers' CAs, so that existing certificates stay trusted,
// and whether the replicas in all clusters already trust every CA in it.
func (pic *picture) allClustersTrustBothCAs() bool {
	also := certificates.Bundle(pic.Topology.Spec.TLS.AlsoTrust)
	return also != "" && !slices.ContainsFunc(pic.answers, func(s regions.ClusterState) bool {
		certs := s.Certificates
		return certs == nil || certs.Brought == nil || certificates.Bundle(also, certs.Brought.Trusted) != also ||
			certificates.Bundle(certs.Trusted, also) != certificates.Bundle(certs.Trusted)
	})
}
