package planner

import (
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// noteAuthorityEnds notes external CAs that expire before their certificates, which would therefore not be renewed in time.
func noteAuthorityEnds(pic *picture, d *draft) {
	for _, s := range pic.sites {
		if why := AuthorityEndsFirst(pic.Topology, s.name, pic.answers); why != "" {
			d.note(why)
		}
	}
	if why := RenewsItself(pic.Topology, pic.answers); why != "" {
		d.note(why)
	}
}

// RenewsItself warns if cert-manager automatically renews an issuer's CA, after which the replicas would reject each other's new
// certificates. It is empty if no such issuer is known.
func RenewsItself(t *regions.Topology, states []regions.ClusterState) string {
	for _, s := range states {
		if certs := s.Certificates; certs != nil && certs.RenewsItself != "" && !regions.HandsOn(t) {
			return fmt.Sprintf("cert-manager automatically renews the CA of %s (Certificate %s) with a new key. Replicas will reject "+
				"certificates from the renewed CA until you run `quorate apply`. To prevent this, set `tls.handOn: %s` in the topology, "+
				"so that replicas trust a new CA before it is used. Alternatively, set `privateKey.rotationPolicy: Never` in the "+
				"Certificate", s.Cluster, certs.RenewsItself, regions.HandOnEnabled)
		}
	}
	return ""
}

// AuthorityEndsFirst warns if the CA of a cluster's certificates expires before they do. Otherwise it is empty.
func AuthorityEndsFirst(t *regions.Topology, cluster string, all []regions.ClusterState) string {
	offered := certificates.Offered(t, cluster, all)
	if offered == nil {
		return ""
	}
	first := certificates.FirstEnd([]regions.ClusterState{{Cluster: cluster, Certificates: offered}})
	if first.Authority == "" {
		return ""
	}
	return fmt.Sprintf("the certificates in %s stop working on %s, when their CA %s expires; replicas will then reject each other. "+
		"Before that date, %s", cluster, first.At.UTC().Format(time.DateOnly), regions.InLine(first.Authority), HowToRenew(t, cluster))
}

// HowToRenew explains how to reissue a cluster's certificates from a longer-lived CA.
func HowToRenew(t *regions.Topology, cluster string) string {
	if !t.AsksCertManager() {
		return "reissue the certificates from a longer-lived CA. Put both the old and the new CA in ca.crt, then run `quorate apply`"
	}
	c, _ := t.ClusterByName(cluster)
	var names []string
	for _, want := range certificates.OfOthers(t) {
		names = append(names, regions.IssuedName(t.Metadata.Name, want.File))
	}
	renew := fmt.Sprintf("run `cmctl renew --context %s --namespace %s %s`, then `quorate apply`", c.Context, c.Namespace,
		strings.Join(names, " "))
	if regions.HandsOn(t) {
		return "give the issuer a longer-lived CA. Then " + renew
	}
	return "add the current CA and a longer-lived CA to tls.alsoTrust and run `quorate apply`. Then switch the issuer to the new CA. " +
		"Finally, " + renew
}
