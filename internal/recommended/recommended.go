// Package recommended lists the settings that are off by default only so that existing topologies keep their meaning. `quorate init`
// writes them, and `quorate validate` reports those that a topology lacks. The package is pure.
package recommended

import (
	"fmt"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// Setting is a topology field and its recommended value.
type Setting struct {
	Parent string // the path of the mapping that contains Field
	Field  string
	Value  string
	Reason string // the comment in a generated topology

	effect  string // of adding the setting to a running deployment
	missing bool
}

const rollingRestart = "rolling restart"

// RestartsReplicas reports whether the setting changes the database's pod template.
func (s Setting) RestartsReplicas() bool { return strings.HasPrefix(s.effect, rollingRestart) }

// Missing returns the recommended settings that a topology supports but does not set. Any explicit value counts as the user's decision.
func Missing(t *regions.Topology) []Setting {
	s, profile, dnsServer := t.Spec, t.ProfileFacts(), t.InClusterDNSServer()
	builtinManifests := profile.BringsManifests && s.Base == ""
	return lists.Filter([]Setting{
		{
			Parent: "spec", Field: "profileRevision", Value: strconv.Itoa(profile.Topology.Revision), effect: rollingRestart,
			Reason: profile.Topology.RevisionSummary, missing: s.ProfileRevision == 0 && profile.Topology.Revision > 1,
		},
		failoverTimeout(t),
		{
			Parent: "spec", Field: "dataChecks", Value: regions.DataChecksEnabled, effect: rollingRestart,
			Reason:  "The replicas compare their data to detect corruption.",
			missing: s.DataChecks == "" && builtinManifests && profile.Topology.DataChecks,
		},
		{
			Parent: "spec", Field: "membership", Value: regions.MembershipDynamic, effect: rollingRestart,
			Reason: "Dynamic membership lets quorate add, remove and replace members. It also prevents replicas with empty volumes " +
				"from bootstrapping a second database.",
			missing: s.Membership == "" && builtinManifests && t.HasStaticMembership(),
		},
		{
			Parent: "spec", Field: "podSecurity", Value: regions.PodSecurityRestricted,
			effect: rollingRestart + "; can be irreversible, and fails on hostPath and NFS volumes",
			Reason: "Pods run as non-root user 1000 to meet the restricted Pod Security Standard. On OpenShift, which assigns user " +
				"IDs per namespace, set podSecurity: openshift instead.",
			missing: s.PodSecurity == "" && builtinManifests && !profile.Topology.NonRoot &&
				!t.UsesHostNetwork(), // the standard forbids the host network
		},
		{
			Parent: "spec", Field: "scaleInProtection", Value: regions.ScaleInProtectionEnabled, effect: "no restart",
			Reason: "Protects against applying an outdated file: removing replicas or clusters requires `quorate apply " +
				"--allow-removal CLUSTER`.",
			missing: s.ScaleInProtection == "",
		},
		{
			Parent: "spec.tls", Field: "handOn", Value: regions.CertDistributionEnabled,
			effect: "no restart; requires a weekly `quorate certs renew`",
			Reason: "quorate distributes renewed certificates only after all replicas trust the issuing CA. You must run `quorate certs " +
				"renew` every week. To generate a CronJob for that, run `quorate certs schedule`.",
			missing: s.TLS.HandOn == "" && s.TLS.Mode == regions.TLSCertManager,
		},
		{
			Parent: "spec.dns.publish[].serve.inCluster", Field: "forwarderLimits", Value: regions.ForwarderLimitsEnabled,
			effect:  "restarts only the DNS server pods",
			Reason:  "Limits concurrent queries, so that a query flood cannot exhaust the memory of CoreDNS.",
			missing: dnsServer != nil && dnsServer.ForwarderLimits == "",
		},
	}, func(s Setting) bool { return s.missing })
}

func failoverTimeout(t *regions.Topology) Setting {
	c := t.ProfileFacts().Configuration
	if c == nil || c.FailoverSeconds == nil {
		return Setting{}
	}
	return Setting{
		Parent: "spec", Field: "failoverTimeout", Value: strconv.Itoa(c.FailoverSeconds.Recommended) + "s", effect: "no restart",
		Reason:  "A leader that is unreachable for this long is replaced. Raise it if your network often fails briefly.",
		missing: t.Spec.FailoverTimeout == "",
	}
}

// Check returns one note, without a line number, that lists the Missing settings. It returns nil if there are none.
func Check(t *regions.Topology) regions.Problems {
	missing := lists.Map(Missing(t), func(s Setting) string {
		return fmt.Sprintf("`%s: %s` (%s)", strings.TrimPrefix(s.Parent+"."+s.Field, "spec."), s.Value, s.effect)
	})
	if len(missing) == 0 {
		return nil
	}
	return regions.Problems{{
		Severity: regions.SeverityNote, Code: regions.CodeRecommendedSettings, Path: "spec",
		Message: "spec lacks recommended settings: " + strings.Join(missing, ", "),
		Hint:    "add them before the first apply. For a running database, first read docs/guides/planning.md#recommended-settings",
	}}
}
