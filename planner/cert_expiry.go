package planner

import (
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// noteCAExpiry notes external CAs that expire before their certificates, which would therefore not be renewed in time.
func noteCAExpiry(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		if why := CAExpiryWarning(ps.Topology, s.name, ps.clusterStates); why != "" {
			b.addNote(why)
		}
	}
	if why := CAAutoRenewalWarning(ps.Topology, ps.clusterStates); why != "" {
		b.addNote(why)
	}
}

// CAAutoRenewalWarning warns if cert-manager automatically renews an issuer's CA, after which the replicas would reject each other's new
// certificates. It is empty if no such issuer is known.
func CAAutoRenewalWarning(t *regions.Topology, states []regions.ClusterState) string {
	for _, s := range states {
		if certs := s.Certificates; certs != nil && certs.RenewsItself != "" && !regions.DistributesCertificates(t) {
			return fmt.Sprintf("cert-manager automatically renews the CA of %s (Certificate %s) with a new key. Replicas will reject "+
				"certificates from the renewed CA until you run `quorate apply`. To prevent this, set `tls.handOn: %s` in the topology, "+
				"so that replicas trust a new CA before it is used. Alternatively, set `privateKey.rotationPolicy: Never` in the "+
				"Certificate", s.Cluster, certs.RenewsItself, regions.CertDistributionEnabled)
		}
	}
	return ""
}

// CAExpiryWarning warns if the CA of a cluster's certificates expires before they do. Otherwise it is empty.
func CAExpiryWarning(t *regions.Topology, cluster string, all []regions.ClusterState) string {
	offered := certificates.ExternallyIssued(t, cluster, all)
	if offered == nil {
		return ""
	}
	first := certificates.EarliestExpiry([]regions.ClusterState{{Cluster: cluster, Certificates: offered}})
	if first.CA == "" {
		return ""
	}
	return fmt.Sprintf("the certificates in %s stop working on %s, when their CA %s expires; replicas will then reject each other. "+
		"Before that date, %s", cluster, first.At.UTC().Format(time.DateOnly), texts.SafeValue(first.CA),
		ReissueCertificatesHint(t, cluster))
}

// ReissueCertificatesHint explains how to reissue a cluster's certificates from a longer-lived CA.
func ReissueCertificatesHint(t *regions.Topology, cluster string) string {
	if !t.UsesCertManager() {
		return "reissue the certificates from a longer-lived CA. Put both the old and the new CA in ca.crt, then run `quorate apply`"
	}
	c, _ := t.ClusterByName(cluster)
	var names []string
	for _, want := range certificates.RequiredFromExternalIssuer(t) {
		names = append(names, regions.IssuedSecretName(t.Metadata.Name, want.File))
	}
	renew := fmt.Sprintf("run `cmctl renew --context %s --namespace %s %s`, then `quorate apply`", c.Context, c.Namespace,
		strings.Join(names, " "))
	if regions.DistributesCertificates(t) {
		return "give the issuer a longer-lived CA. Then " + renew
	}
	return "add the current CA and a longer-lived CA to tls.alsoTrust and run `quorate apply`. Then switch the issuer to the new CA. " +
		"Finally, " + renew
}
