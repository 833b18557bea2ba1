package session

import (
	"slices"
	"time"

	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/accounts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
	"quorate.dev/quorate/regions/loadbalancer"
)

// inputWarnings checks the certificates in tls.alsoTrust against the session's clock, if it has one, the encoding of components and
// patches, the load balancers' annotations, the Secrets that pods and roles name, and the Kubernetes version.
func (s *Session) inputWarnings(d *Deployment) regions.Problems {
	var now time.Time
	if s.Now != nil {
		now = s.Now()
	}
	return d.topologyFile.withLineNumbers(slices.Concat(regions.CheckAlsoTrust(d.Topology, now), d.Rendering.CheckEncodings(),
		loadbalancer.Warnings(d.Topology), manifest.CheckPullSecrets(d.Topology, d.Desired),
		accounts.CheckRenderedSecrets(d.Topology, d.Desired), manifest.CheckKubernetesVersion(d.Topology, d.Desired)))
}

// EvictionNotes returns a note if node drains can lose the quorum despite the PodDisruptionBudgets.
func (d *Deployment) EvictionNotes() regions.Problems {
	return d.topologyFile.withLineNumbers(manifest.CheckEvictions(d.Topology, d.Desired))
}

// Advice returns a warning if a valid topology has no DNS server. Only `quorate validate` prints it: a plan knows whether its clusters need
// one.
func (d TopologyFile) Advice() regions.Problems {
	refusal, missing := planner.MissingDNSServerRefusal(d.Topology)
	if !missing {
		return nil
	}
	return d.withLineNumbers(regions.Problems{{
		Severity: regions.SeverityWarning, Code: load.CodeNoDNSServer, Path: "spec.dns", Hint: refusal.Hint,
		Message: "no DNS server is configured for the replicas' names, so plans will be refused except in a sandbox",
	}})
}
