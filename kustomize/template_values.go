package kustomize

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

// templateValues are the values of a profile's templates, which access the fields by name.
type templateValues struct {
	Header       string // the header comment of every rendered file
	OverlayNote  string // the comment of an overlay's kustomization
	Name         string // the deployment's name
	Image        string
	Container    string
	Ports        map[string]int
	Anywhere     string   // the wildcard listen address, in URL form
	Join         string   // comma-separated seed addresses
	Replicas     []string // sorted DNS names of all replicas, without the trailing dot
	MemberList   string   // the member list ConfigMap; empty if the list is an argument
	ZoneSource   string   // spec.locality.zone
	PerZone      bool     // one StatefulSet per availability zone
	DataChecks   bool     // spec.dataChecks is enabled
	DataQuota    string   // spec.dataQuota in bytes; empty if unset
	Expansion    bool     // spec.spread is enabled
	Identity     bool     // spec.identity is enabled
	Secure       bool     // replicas and clients use TLS certificates
	Optional     bool     // plaintext connections are also accepted
	Scheme       string   // the scheme of advertised URLs
	Certificates string   // the Secret with the certificates
	Volume       string   // the volume with the certificates
	MountedAt    string   // its mount path in a user base; empty if not mounted
	// Issuer is the cert-manager issuer. Its name is empty if cert-manager is not used.
	Issuer regions.Issuer
	// Issued are the certificates that cert-manager issues for a cluster.
	Issued  []certManagerCertificate
	DNSZone string // without the trailing dot
	// Restricted selects that Pod Security level. With OpenShift, the namespace assigns the pods' UID.
	Restricted, OpenShift bool
	NonRoot               bool // the pods never run as root
	Installed             regions.InstalledValues

	GeneratedSecret string                   // the Secret with the profile's generatedSecrets
	ArchiveSecret   string                   // spec.archive.secret, if any
	Sidecars        map[string]sidecarValues // by name

	StorageClass, StorageSize string
	Requests, Limits          map[string]string // by resource name

	// Only in overlays:
	Set              string   // the name of the StatefulSet
	Zone             string   // its availability zone; empty if it spans all zones
	AllowedZones     []string // where its pods may run, sorted; empty for anywhere
	Cluster, Region  string
	Namespace        string
	KubeDomain       string // the cluster domain, such as cluster.local
	ClusterDomain    string // <cluster>.<zone>, without the trailing dot
	DNSServers       []string
	Pools            []poolValues
	BaseHasNamespace bool
	Base             string // the base, relative to the overlay
	// Component is the user base's component for this cluster, if any, relative to the overlay.
	Component string
	overlayLayers
	// OwnCPULimit is true if this cluster has a CPU limit and the base has none.
	OwnCPULimit bool
	// HasDNSServer is true if the overlay includes the in-cluster DNS server.
	HasDNSServer bool
	// Webhook is true with spec.evictionWebhook.
	Webhook bool
	// Schedules is true if the overlay has schedules or the monitor.
	Schedules bool
	Proxy     proxyValues
	Readers   readReplicaValues
	// Policy enables a NetworkPolicy that admits only other clusters' pods, clients and monitoring.
	Policy              bool
	OtherPods           []string // the pod CIDRs of the other clusters
	Clients, Monitoring []regions.Peer
	// governingServices is keyed by StatefulSet.
	governingServices map[string]string
	servedTopology    func() ([]byte, error) // computed once for all clusters
}

// sidecarValues are the settings of one sidecar container and its volume.
type sidecarValues struct {
	Image, StorageClass, StorageSize string
	Requests, Limits                 map[string]string
}

func sidecarTemplateValues(t *regions.Topology, p profiles.Profile) map[string]sidecarValues {
	out := map[string]sidecarValues{}
	for _, declared := range p.Sidecars {
		s := t.SidecarOf(declared.Name, regions.Cluster{})
		out[declared.Name] = sidecarValues{s.Image, s.Storage.ClassName, s.Storage.Size, s.Resources.Requests, s.Resources.Limits}
	}
	return out
}

// poolValues is one StatefulSet of a cluster.
type poolValues struct {
	Name        string
	Zone, Dir   string // empty unless the StatefulSet is pinned to one zone
	NamePattern string // a regular expression that matches only the name
	Replicas    int
	Container   string // the container whose image is replaced, if any
	// Searches and Options are the dnsConfig of pods from a user base that query the topology's DNS server.
	Searches []string
	Options  []podDNSOption
	// dnsPolicy is that of the user base; empty if it sets none.
	dnsPolicy string
}

const basePathFromOverlay = "../../base"

func baseTemplateValues(t *regions.Topology, p profiles.Profile) templateValues {
	requests, limits := t.Spec.Resources.WithDefaults()
	volume, mountedAt := "certificates", ""
	if t.Spec.Base != "" && t.MountsCertificates() {
		volume, mountedAt = regions.CertificatesVolume, t.CertificatesDirectory()
	}
	return templateValues{
		servedTopology: sync.OnceValues(func() ([]byte, error) { return servedTopology(t) }),

		Header:       generatedFileHeader(t),
		Name:         t.Metadata.Name,
		Image:        t.Spec.Image,
		Container:    p.Container,
		Ports:        p.Ports,
		Anywhere:     cmp.Or(p.ListenAddress, wildcardListenAddress(t)),
		Join:         seedAddressList(normalizedDNSZone(t), p.SeedPort),
		Replicas:     replicaDNSNames(t),
		MemberList:   memberListConfigMapName(t),
		ZoneSource:   t.Spec.Locality.Zone,
		PerZone:      t.HasStatefulSetPerZone(),
		DataChecks:   t.HasDataChecks(),
		DataQuota:    dataQuotaBytes(t),
		Expansion:    regions.HasRegionExpansion(t),
		Identity:     t.HasIdentity(),
		Secure:       t.Secure(),
		Optional:     t.Secure() && !regions.RequiresCertificates(t),
		Scheme:       advertisedURLScheme(t),
		Certificates: regions.CertificatesName(t.Metadata.Name),
		Volume:       volume,
		MountedAt:    mountedAt,
		Issuer:       t.Issuer(),
		Issued:       certManagerCertificates(t, regions.Cluster{}, p),
		DNSZone:      normalizedDNSZone(t),
		Restricted:   t.Spec.PodSecurity != "",
		OpenShift:    t.Spec.PodSecurity == regions.PodSecurityOpenShift,
		StorageClass: t.Spec.Storage.ClassName,
		StorageSize:  t.Spec.Storage.Size,
		Requests:     requests,
		Limits:       limits,
		NonRoot:      p.Topology.NonRoot,
		Sidecars:     sidecarTemplateValues(t, p),

		Installed: t.Installed, Webhook: t.Spec.EvictionWebhook != nil, Schedules: len(schedules.Tasks(t)) > 0,
		GeneratedSecret: regions.GeneratedSecretName(t.Metadata.Name), ArchiveSecret: cmp.Or(t.Spec.Archive, &regions.Archive{}).Secret,
	}
}

func dataQuotaBytes(t *regions.Topology) string {
	if t.Spec.DataQuota == "" {
		return ""
	}
	return fmt.Sprint(regions.QuantityBytes(t.Spec.DataQuota))
}

func generatedFileHeader(t *regions.Topology) string {
	return "# Generated by quorate from deployment " + t.Metadata.Name + ".\n# Edit the topology and render again, not this file."
}

// overlayTemplateValues extends the base values with those of a cluster.
func overlayTemplateValues(base templateValues, t *regions.Topology, p profiles.Profile, region regions.Region,
	c regions.Cluster,
) templateValues {
	v := base
	v.OverlayNote, v.Set = overlayHeaderComment(c), t.Metadata.Name
	v.Base, v.Cluster, v.Region, v.Namespace = basePathFromOverlay, c.Name, region.Name, c.Namespace
	v.KubeDomain = c.DNSDomain()
	if t.UsesPodDefault(regions.SettingZones) {
		v.AllowedZones = lists.SortedUnique(c.Zones)
	}
	v.Issued = certManagerCertificates(t, c, p)
	v.ClusterDomain = c.Name + "." + normalizedDNSZone(t)
	v.DNSServers = t.PodDNSServers(c)
	v.HasDNSServer = t.InClusterDNSServer() != nil
	v.Image, v.Proxy = t.ImageOf(c), proxyTemplateValues(t, p, region.Name)
	_, limits := t.ResourcesOf(c).WithDefaults()
	v.OwnCPULimit = limits["cpu"] != "" && base.Limits["cpu"] == ""
	v.setNetworkPolicyPeers(t, c)
	v.Readers = readReplicaTemplateValues(t, c)
	for _, pool := range lists.Filter(t.Pools(c), func(pool regions.PoolSize) bool { return !t.IsReadPool(pool.Name) }) {
		v.Pools = append(v.Pools, poolValues{
			Name: pool.Name, Zone: pool.Zone, Dir: zoneOverlayDir(pool.Zone), NamePattern: regexp.QuoteMeta(pool.Name),
			Replicas: pool.Replicas,
		})
	}
	return v
}

func (v *templateValues) setNetworkPolicyPeers(t *regions.Topology, c regions.Cluster) {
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

// overlayHeaderComment explains quorate's field ownership to users who apply an overlay manually.
func overlayHeaderComment(c regions.Cluster) string {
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

// seedAddressList returns join-0.<zone>:<port>,… for all seeds.
func seedAddressList(zone string, port int) string {
	return strings.Join(lists.Map(seedHostNames(zone), func(host string) string { return fmt.Sprintf("%s:%d", host, port) }), ",")
}

func seedHostNames(zone string) []string {
	seeds := make([]string, SeedCount)
	for i := range seeds {
		seeds[i] = fmt.Sprintf("join-%d.%s", i, zone)
	}
	return seeds
}

// replicaDNSNames returns the stable names of all replicas. They are sorted, so that reordering regions changes no argument.
func replicaDNSNames(t *regions.Topology) []string {
	out := lists.Map(t.MemberReplicas(), func(r regions.Replica) string { return regions.MemberName(r.ID) + "." + normalizedDNSZone(t) })
	slices.Sort(out)
	return out
}

// formatReplicaList expands format, which has the placeholders of Hook, for every replica, and joins the results with commas.
func formatReplicaList(names []string, format string, port int) string {
	out := lists.Map(names, func(name string) string { return profiles.ExpandPlaceholders(format, name, port) })
	return strings.Join(out, ",")
}
