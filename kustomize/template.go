package kustomize

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/hooks"
	"quorate.dev/quorate/regions"
)

// values are the values for the templates of a profile.
type values struct {
	Header       string // the comment with which every rendered file begins
	OverlayNote  string // the comment of an overlay's kustomization
	Name         string // of the deployment
	Image        string
	Container    string
	Ports        map[string]int
	Anywhere     string   // the address to listen on for all addresses of the pod, as in a URL
	Join         string   // the seed list, name:port joined by commas
	Replicas     []string // the names of all replicas in all clusters, sorted, without a final dot
	MemberList   string   // the ConfigMap from which the replicas get the list of members; empty: their arguments have it
	ZoneSource   string   // spec.locality.zone
	PerZone      bool     // every zone has a StatefulSet of its own
	DataChecks   bool     // the replicas compare their data
	DataQuota    string   // spec.dataQuota in bytes; empty: it is not written
	Spread       bool     // the user's own manifests get names and place by a patch
	Secure       bool     // the replicas and their clients recognise one another by certificates
	Optional     bool     // they have certificates, but also talk to others without any
	Scheme       string   // of the URLs by which the replicas are known
	Certificates string   // the Secret with the certificates
	Volume       string   // the pod's volume with them
	MountedAt    string   // where the overlay mounts it in manifests of the user's own; empty: it does not
	// Issuer is the cert-manager issuer for the certificates. It has no name if cert-manager does not issue them.
	Issuer regions.Issuer
	// Issued are the certificates of a cluster. The names of their Secrets are from IssuedName.
	Issued  []issuedCertificate
	DNSZone string // without a final dot
	// Restricted: the pods meet the Pod Security level of that name. OpenShift: its namespaces determine the user of the pods.
	Restricted, OpenShift bool

	StorageClass, StorageSize string
	Requests, Limits          map[string]string // by resource name

	// Only in overlays:
	Set              string // the name of the StatefulSet
	Zone             string // the zone to which the StatefulSet is pinned; empty if it is spread over the cluster's zones
	Cluster, Region  string
	Namespace        string
	KubeDomain       string // the cluster's own DNS domain, such as cluster.local
	ClusterDomain    string // <cluster>.<zone>, without a final dot
	DNSServers       []string
	Pools            []poolValues
	BaseHasNamespace bool
	Base             string // the base, relative to the overlay
	// Component is the part of the user's base that is only for this cluster, relative to the overlay; empty: none.
	Component string
	layers
	// OwnCPULimit: the database's CPUs are limited in this cluster, but not in the base.
	OwnCPULimit bool
	// Authority: the overlay has a directory of that name, for the name server in the cluster.
	Authority bool
	// Policy: a NetworkPolicy only lets in the pods of the other clusters, clients and monitoring.
	Policy              bool
	OtherPods           []string // the address ranges of the other clusters' pods
	Clients, Monitoring []regions.Peer
	// services has the governing Services of the base, by StatefulSet.
	services map[string]string
}

// poolValues is one StatefulSet of a cluster.
type poolValues struct {
	Name        string
	Zone, Dir   string // the only zone that it is for and its directory; empty if it is for all zones
	NamePattern string // a regular expression that matches only the name
	Replicas    int
	Container   string // the container whose image is replaced; empty: none
	// How the pods look up names if they ask the name server of the zone, with a base of the user's own.
	Searches []string
	Options  []dnsOption
}

// renderedBase is the path from an overlay to the base.
const renderedBase = "../../base"

func baseValues(t *regions.Topology, p Profile) values {
	requests, limits := requestsAndLimits(t.Spec.Resources)
	var issuer regions.Issuer
	if t.Spec.TLS.Issuer != nil {
		issuer = *t.Spec.TLS.Issuer
	}
	volume, mountedAt := "certificates", ""
	if t.Spec.Base != "" && t.MountsCertificates() {
		volume, mountedAt = regions.CertificatesVolume, t.CertificatesDirectory()
	}
	return values{
		Header:       baseHeader(t),
		Name:         t.Metadata.Name,
		Image:        t.Spec.Image,
		Container:    p.Container,
		Ports:        p.Ports,
		Anywhere:     cmp.Or(p.anywhere, anywhere(t)),
		Join:         seedList(zoneName(t), p.SeedPort),
		Replicas:     replicaNames(t),
		MemberList:   memberList(t),
		ZoneSource:   t.Spec.Locality.Zone,
		PerZone:      t.SetPerZone(),
		DataChecks:   t.Spec.DataChecks == regions.DataChecksEnabled,
		DataQuota:    dataQuota(t),
		Spread:       regions.Spreads(t),
		Secure:       t.Secure(),
		Optional:     t.Secure() && !regions.RequiresCertificates(t),
		Scheme:       scheme(t),
		Certificates: regions.CertificatesName(t.Metadata.Name),
		Volume:       volume,
		MountedAt:    mountedAt,
		Issuer:       issuer,
		Issued:       issuedCertificates(t, regions.Cluster{}, p),
		DNSZone:      zoneName(t),
		Restricted:   t.Spec.PodSecurity != "",
		OpenShift:    t.Spec.PodSecurity == regions.PodSecurityOpenShift,
		StorageClass: t.Spec.Storage.ClassName,
		StorageSize:  t.Spec.Storage.Size,
		Requests:     requests,
		Limits:       limits,
	}
}

func dataQuota(t *regions.Topology) string {
	if t.Spec.DataQuota == "" {
		return ""
	}
	return fmt.Sprint(regions.Bytes(t.Spec.DataQuota))
}

// baseHeader returns the comment with which every rendered file begins.
func baseHeader(t *regions.Topology) string {
	return "# Generated by quorate from deployment " + t.Metadata.Name + ".\n# Edit the topology and render again, not this file."
}

// overlayValues returns the values of the base together with those of the cluster.
func overlayValues(base values, t *regions.Topology, p Profile, region regions.Region, c regions.Cluster) values {
	v := base
	v.OverlayNote, v.Set = overlayNote(c), t.Metadata.Name
	v.Base, v.Cluster, v.Region, v.Namespace = renderedBase, c.Name, region.Name, c.Namespace
	v.KubeDomain = c.DNSDomain()
	v.Issued = issuedCertificates(t, c, p)
	v.ClusterDomain = c.Name + "." + zoneName(t)
	v.DNSServers = t.PodNameServers(c)
	v.Authority = t.NameServerInCluster() != nil
	v.Image = t.ImageOf(c)
	_, limits := requestsAndLimits(t.ResourcesOf(c))
	v.OwnCPULimit = limits["cpu"] != "" && base.Limits["cpu"] == ""
	v.lets(t, c)
	for _, pool := range t.Pools(c) {
		v.Pools = append(v.Pools, poolValues{
			Name: pool.Name, Zone: pool.Zone, Dir: zoneDir(pool.Zone), NamePattern: regexp.QuoteMeta(pool.Name), Replicas: pool.Replicas,
		})
	}
	return v
}

// lets adds the peers that the NetworkPolicy of the cluster's replicas lets in, if the topology asks for a policy.
func (v *values) lets(t *regions.Topology, c regions.Cluster) {
	policy := t.Spec.NetworkPolicy
	if policy == nil {
		return
	}
	v.Policy, v.Clients, v.Monitoring = true, policy.Clients, policy.Monitoring
	for _, other := range t.OrderedClusters() {
		if other.Name != c.Name {
			v.OtherPods = append(v.OtherPods, other.PodCIDRs...)
		}
	}
}

// overlayNote tells people who apply an overlay by hand what quorate does beside it.
func overlayNote(c regions.Cluster) string {
	return `#
# Overlay for cluster ` + c.Name + `. It can be applied without quorate, using
# kubectl apply -k on this directory, Argo CD or Flux. It sets the replica count
# but no rolling-update partition.
#
# While quorate manages the deployment, its field manager quorate-rollout owns two
# fields of each StatefulSet: spec.replicas and
# spec.updateStrategy.rollingUpdate.partition. The partition normally equals the
# replica count, so a pod template change restarts no pod until quorate lowers the
# partition, one replica at a time across all clusters. Otherwise Kubernetes would
# update this cluster independently of the others. If you apply the overlay manually,
# you become a co-owner of spec.replicas; the next plan reports this and reclaims
# the field.`
}

// seedList returns join-0.<zone>:<port>,… for all slots.
func seedList(zone string, port int) string {
	seeds := make([]string, SeedSlots)
	for i := range seeds {
		seeds[i] = fmt.Sprintf("join-%d.%s:%d", i, zone, port)
	}
	return strings.Join(seeds, ",")
}

// replicaNames returns the stable names of all replicas. Their order does not depend on that of the file, so that moving a
// region in it changes no argument.
func replicaNames(t *regions.Topology) []string {
	var out []string
	for _, r := range t.Replicas() {
		out = append(out, r.ID.Pod()+"."+r.ID.Cluster+"."+zoneName(t))
	}
	slices.Sort(out)
	return out
}

// joinReplicas writes every replica in the given form, with the placeholders of Hook, and joins them with commas.
func joinReplicas(names []string, form string, port int) string {
	out := make([]string, len(names))
	for i, name := range names {
		out[i] = hooks.ExpandPlaceholders(form, name, port)
	}
	return strings.Join(out, ",")
}

// requestsAndLimits returns requests and limits. If one of them is missing altogether, it gets the values of the other, since
// requests = limits is a sensible default. If only a single resource is missing, that is the user's choice and stays so.
func requestsAndLimits(r regions.Resources) (requests, limits map[string]string) {
	requests, limits = r.Requests, r.Limits
	if len(requests) == 0 {
		requests = limits
	}
	if len(limits) == 0 {
		limits = requests
	}
	return requests, limits
}
