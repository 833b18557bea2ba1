package planner

import (
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// A running deployment may lack the default of a setting that its topology omits. Only an apply introduces such a default. Every other
// command, and an apply that defers it, renders the overlays with the installed value instead (regions.Topology.Installed).

// previousPodValue returns the value that a deployment without a pod default has.
func previousPodValue(setting string) string {
	return map[string]string{
		regions.SettingMembership: regions.MembershipStatic, regions.SettingDataChecks: regions.DataChecksDisabled,
		regions.SettingProfileRevision: "1", regions.SettingZones: "not enforced",
	}[setting]
}

// objectDefault is a default that changes an object, but restarts no replica.
type objectDefault struct {
	ChangedDefault
	isOmitted bool
	// marker is a text that an object of this kind, as JSON, contains only with the default.
	kind, marker string
}

func objectDefaults(t *regions.Topology) []objectDefault {
	server, webhook := t.InClusterDNSServer(), t.Spec.EvictionWebhook
	return []objectDefault{{
		ChangedDefault{
			Setting: regions.SettingForwarderLimits, Before: regions.ForwarderLimitsDisabled, After: regions.ForwarderLimitsEnabled,
			Why: "a flood of queries can otherwise exhaust the memory of CoreDNS. The DNS servers restart, one at a time",
		},
		server != nil && server.ForwarderLimits == "", "ConfigMap", `max_fails 0\n        max_concurrent`,
	}, {
		ChangedDefault{
			Setting: regions.SettingFailurePolicy, Before: "Ignore", After: "Fail",
			Why: "with Ignore, a failed call admits an eviction that can lose quorum. Drains now wait while the webhook is down",
		},
		webhook != nil && webhook.FailurePolicy == "", "ValidatingWebhookConfiguration", `"failurePolicy":"Fail"`,
	}, {
		ChangedDefault{
			Setting: regions.SettingDeletionProtection, Before: "disabled", After: "enabled",
			Why:  "deleting an Argo CD Application or a Flux Kustomization otherwise deletes the namespace and its PVCs",
			Keep: "override the annotations " + regions.ArgoCDSyncOptions + " and " + regions.FluxPrune + " with a patch",
		},
		true, "StatefulSet", regions.FluxPrune,
	}}
}

// hasMarker ignores the metadata that describes earlier writes.
func hasMarker(object map[string]any, marker string) bool {
	object = withoutField(object, "metadata", "annotations", "kubectl.kubernetes.io/last-applied-configuration")
	return strings.Contains(compactJSON(withoutField(object, "metadata", "managedFields")), marker)
}

// markerCount counts the objects or replicas that have a default, and those that lack it.
type markerCount struct{ with, without int }

func (c *markerCount) add(object map[string]any, marker string) {
	if hasMarker(object, marker) {
		c.with++
	} else {
		c.without++
	}
}

func (c markerCount) isLackedByAll() bool { return c.with == 0 && c.without > 0 }

func (in Input) countInLiveObjects(kind, marker string) markerCount {
	return countInObjects(kind, marker, in.availableObservations()...)
}

// countInObjects ignores the objects that lack the marker in the overlay too, for example because of a patch.
func countInObjects(kind, marker string, observed ...Observation) (count markerCount) {
	for _, o := range observed {
		for _, object := range o.Objects {
			if object.Ref.Kind == kind && object.Live != nil && hasMarker(object.After, marker) {
				count.add(object.Live, marker)
			}
		}
	}
	return count
}

// countInMembers judges a member without a pod by the revision from which it would be recreated.
func (in Input) countInMembers(marker string) (count markerCount) {
	for _, state := range in.availableStates() {
		restrictsZones := map[string]bool{} // a cluster may list none, and a patch may replace the affinity
		for _, sts := range state.StatefulSets {
			cluster, _ := in.Topology.ClusterByName(state.Cluster)
			restrictsZones[sts.Name] = len(cluster.Zones) > 0 && hasMarker(NewestTemplate(sts), marker)
		}
		for _, id := range ExpectedMembers(state) {
			r := replicas.Of(state, id)
			if r.Set == nil || marker == regions.ZoneAffinityMarker && !restrictsZones[id.Pool] {
				continue
			}
			name := nextPodRevision(*r.Set, id)
			if r.IsLive() {
				name = r.Pod.Revision
			}
			if at := slices.IndexFunc(r.Set.Revisions, func(r regions.Revision) bool { return r.Name == name }); at >= 0 {
				count.add(r.Set.Revisions[at].Template, marker)
			}
		}
	}
	return count
}

// InstalledMembership returns the installed value for a command that does not compare the overlays: the membership is static until the
// first member runs without the static list.
func InstalledMembership(in Input) regions.InstalledValues {
	return in.installedPodValues(func(d profiles.PodDefault) bool {
		return d.Setting == regions.SettingMembership && in.countInMembers(d.Marker).isLackedByAll()
	})
}

// InstalledValues returns the values with which the overlays must be rendered again. The input must compare overlays that have all
// defaults. isDeferred says that an apply defers the defaults that restart the members.
func InstalledValues(in Input, isDeferred bool) regions.InstalledValues {
	values := in.installedPodValues(func(d profiles.PodDefault) bool {
		live := in.countInLiveObjects("StatefulSet", d.Marker)
		if in.IsRollback && d.Setting == regions.SettingZones && live.with > 0 {
			live.without = 0 // the rollback restores the zones of those clusters
		}
		if in.IsRollback { // which also reverts an unfinished restart
			return live.without > 0 || live.with > 0 && in.countInMembers(d.Marker).without > 0
		}
		return live.isLackedByAll() && (in.KeepsDefaults || isDeferred)
	})
	for _, d := range objectDefaults(in.Topology) {
		if (in.KeepsDefaults || in.IsRollback) && d.isOmitted {
			maps.Copy(values, in.installedObjectValues(d))
		}
	}
	maps.Copy(values, InstalledIssuerKind(in))
	return values
}

// installedObjectValues names the clusters if an apply has skipped some.
func (in Input) installedObjectValues(d objectDefault) regions.InstalledValues {
	if in.countInLiveObjects(d.kind, d.marker).isLackedByAll() {
		return regions.InstalledValues{d.Setting: d.Before}
	}
	values := regions.InstalledValues{}
	for _, o := range in.availableObservations() {
		if countInObjects(d.kind, d.marker, o).isLackedByAll() {
			values[o.Cluster+"/"+d.Setting] = d.Before
		}
	}
	return values
}

// LacksPodDefaults reports whether an apply would be the first to put a default into the live pod templates, and so can still leave them
// as they are. That is not up to quorate if Argo CD or Flux applies the overlays first.
func LacksPodDefaults(in Input) bool {
	isLacked := func(d profiles.PodDefault) bool {
		return in.countInLiveObjects("StatefulSet", d.Marker).isLackedByAll()
	}
	return !in.IsRollback && !in.KeepsDefaults && !in.ExpectsSync && slices.ContainsFunc(in.Topology.PodDefaults(), isLacked)
}

// LacksDefaults reports whether a live object or a member lacks a default.
func LacksDefaults(in Input) bool {
	in.KeepsDefaults = true
	return len(InstalledValues(in, false)) > 0 ||
		slices.ContainsFunc(in.Topology.PodDefaults(), func(d profiles.PodDefault) bool { return in.countInMembers(d.Marker).without > 0 })
}

// EarlierValues returns the values with which an earlier run may have rendered the topology's StatefulSets: while the restart for the
// defaults was deferred, and before the defaults changed.
func EarlierValues(t *regions.Topology) []regions.InstalledValues {
	deferred := Input{Topology: t}.installedPodValues(func(profiles.PodDefault) bool { return true })
	before := maps.Clone(deferred)
	before[regions.SettingDeletionProtection] = "disabled"
	all := []regions.InstalledValues{deferred, before}
	if zones := deferred[regions.SettingZones]; zones != "" && len(deferred) > 1 {
		all = append(all, regions.InstalledValues{regions.SettingZones: zones})
	}
	return all
}

func (in Input) installedPodValues(isKept func(profiles.PodDefault) bool) regions.InstalledValues {
	values := regions.InstalledValues{}
	for _, d := range lists.Filter(in.Topology.PodDefaults(), isKept) {
		values[d.Setting] = previousPodValue(d.Setting)
	}
	return values
}

// InstalledIssuerKind returns the kind in most of the live Certificates, if the topology omits the kind and would render another.
func InstalledIssuerKind(in Input) regions.InstalledValues {
	issuer, kinds := in.Topology.Spec.TLS.Issuer, in.liveIssuerKinds()
	if issuer == nil || !issuer.OmitsKind {
		return nil
	}
	for _, kind := range lists.Difference(kinds, []string{issuer.Kind}) {
		if 2*len(lists.Difference(kinds, []string{kind})) < len(kinds) {
			return regions.InstalledValues{regions.SettingIssuerKind: kind}
		}
	}
	return nil
}

func (in Input) liveIssuerKinds() (kinds []string) {
	for _, o := range in.availableObservations() {
		for _, object := range o.Objects {
			if object.Ref.Kind == "Certificate" && fieldText(object.After, "spec.issuerRef.name") == in.Topology.Issuer().Name {
				kinds = append(kinds, fieldText(object.Live, "spec.issuerRef.kind"))
			}
		}
	}
	return lists.Difference(kinds, []string{""})
}

// refuseOmittedIssuerKind requires the kind unless quorate has installed the deployment with cert-manager already.
func refuseOmittedIssuerKind(ps *planState, b *planBuilder) {
	wasApplied := slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool { return s.Stored.Exists })
	if !ps.Topology.Issuer().OmitsKind || !ps.CheckManifests || ps.IsRollback || wasApplied && len(ps.liveIssuerKinds()) > 0 {
		return
	}
	b.addRefusal(Refusal{
		Code:    "issuer-kind-required",
		Message: "a first installation requires spec.tls.issuer.kind, because any certificate from that issuer can connect to the database",
		Hint: "set `kind: Issuer` for an issuer that only this deployment uses. Set `kind: ClusterIssuer` only if nobody else can " +
			"request a certificate from it",
	})
}
