package regions

import (
	"cmp"
	"slices"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/profiles"
)

// The settings whose default a running deployment may lack. All but the last are paths in a topology's spec.
const (
	SettingMembership         = "membership"
	SettingDataChecks         = "dataChecks"
	SettingProfileRevision    = "profileRevision"
	SettingFailoverTimeout    = "failoverTimeout"
	SettingScaleInProtection  = "scaleInProtection"
	SettingZones              = "regions[].clusters[].zones"
	SettingForwarderLimits    = "dns.publish[].serve.inCluster.forwarderLimits"
	SettingFailurePolicy      = "evictionWebhook.failurePolicy"
	SettingIssuerKind         = "tls.issuer.kind"
	SettingDeletionProtection = "GitOps deletion protection"
)

// InstalledValues has, by setting, the value that a running deployment has instead of the default. The key is CLUSTER/SETTING if only some
// clusters have that value.
type InstalledValues map[string]string

// WithInstalled returns a copy of the topology in which these omitted settings keep their installed values.
func (t *Topology) WithInstalled(values InstalledValues) *Topology {
	out := *t
	out.Installed = values
	return &out
}

// KeepsInstalled reports whether an omitted setting keeps its installed value.
func (t *Topology) KeepsInstalled(setting string) bool { return t.Installed[setting] != "" }

// InstalledIn returns the value that an omitted setting keeps in one cluster, or "" if it has the default.
func (t *Topology) InstalledIn(cluster, setting string) string {
	return cmp.Or(t.Installed[setting], t.Installed[cluster+"/"+setting])
}

// PodDefaults returns the settings that the topology omits, and that the profile's manifests therefore enable in the pod template.
func (t *Topology) PodDefaults() []profiles.PodDefault {
	s, facts := t.Spec, t.ProfileFacts()
	if s.Base != "" || !facts.HasBuiltinManifests() {
		return nil
	}
	isOmitted := map[string]bool{
		SettingMembership: s.Membership == "", SettingDataChecks: s.DataChecks == "", SettingProfileRevision: s.ProfileRevision < 2,
	}
	all := slices.DeleteFunc(slices.Clone(facts.Topology.PodDefaults), func(d profiles.PodDefault) bool {
		return !isOmitted[d.Setting] || d.Since != "" && t.hasImageBefore(d.Since)
	})
	if !t.HasStatefulSetPerZone() && slices.ContainsFunc(t.OrderedClusters(), func(c Cluster) bool { return len(c.Zones) > 0 }) {
		all = append(all, profiles.PodDefault{
			Setting: SettingZones, Marker: ZoneAffinityMarker,
			Reason: "a replica could otherwise be scheduled in an availability zone that the topology does not list",
		})
	}
	return all
}

// ZoneAffinityMarker is the text of a pod template, as JSON, that restricts its pods to some availability zones.
const ZoneAffinityMarker = `"key":"topology.kubernetes.io/zone","operator":"In"`

// hasImageBefore is false for images without a version tag.
func (t *Topology) hasImageBefore(version string) bool {
	return slices.ContainsFunc(t.OrderedClusters(), func(c Cluster) bool {
		own := profiles.ImageVersion(t.ImageOf(c))
		return own != "" && semver.Compare(semver.MajorMinor(own), version) < 0
	})
}

// HasImageWithoutVersion reports whether the tag of a cluster's image is not a version.
func (t *Topology) HasImageWithoutVersion() bool {
	return slices.ContainsFunc(t.OrderedClusters(), func(c Cluster) bool { return profiles.ImageVersion(t.ImageOf(c)) == "" })
}

// UsesPodDefault reports whether the pod template has the default of an omitted setting.
func (t *Topology) UsesPodDefault(setting string) bool {
	isSetting := func(d profiles.PodDefault) bool { return d.Setting == setting }
	return !t.KeepsInstalled(setting) && slices.ContainsFunc(t.PodDefaults(), isSetting)
}

// HasDataChecks reports whether the replicas compare their data.
func (t *Topology) HasDataChecks() bool {
	return t.Spec.DataChecks == DataChecksEnabled || t.UsesPodDefault(SettingDataChecks)
}

// HasForwarderLimits reports whether the forwarder of a cluster's DNS server limits its concurrent queries.
func (t *Topology) HasForwarderLimits(cluster string) bool {
	server := t.InClusterDNSServer()
	return server != nil && server.ForwarderLimits != ForwarderLimitsDisabled && t.InstalledIn(cluster, SettingForwarderLimits) == ""
}

// Issuer returns the cert-manager issuer, or the zero value if there is none.
func (t *Topology) Issuer() Issuer {
	issuer := *cmp.Or(t.Spec.TLS.Issuer, &Issuer{})
	issuer.Kind = cmp.Or(t.Installed[SettingIssuerKind], issuer.Kind)
	return issuer
}
