package session

import (
	"slices"
	"time"

	"quorate.dev/quorate/internal/loadbalancer"
	"quorate.dev/quorate/internal/manifest"
	"quorate.dev/quorate/internal/recommended"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// inputWarnings checks the certificates in tls.alsoTrust against the session's clock, if it has one, the encoding of components and
// patches, the load balancers' annotations and the pods' pull Secrets.
func (s *Session) inputWarnings(d *Deployment) regions.Problems {
	var now time.Time
	if s.Now != nil {
		now = s.Now()
	}
	return d.topologyFile.withLineNumbers(slices.Concat(regions.CheckAlsoTrust(d.Topology, now), d.Rendering.CheckEncodings(),
		loadbalancer.Warnings(d.Topology), manifest.CheckPullSecrets(d.Topology, d.Desired)))
}

// EvictionNotes returns a note if node drains can lose the quorum despite the PodDisruptionBudgets.
func (d *Deployment) EvictionNotes() regions.Problems {
	return d.topologyFile.withLineNumbers(manifest.CheckEvictions(d.Topology, d.Desired))
}

// Advice returns a warning if a valid topology has no DNS server, and a note if it lacks recommended settings. Only `quorate validate`
// prints them: a plan knows whether its clusters need a DNS server, and would repeat the note on every run.
func (d TopologyFile) Advice() regions.Problems {
	var problems regions.Problems
	if refusal, missing := planner.MissingDNSServerRefusal(d.Topology); missing {
		problems = append(problems, regions.Problem{
			Severity: regions.SeverityWarning, Code: regions.CodeNoDNSServer, Path: "spec.dns", Hint: refusal.Hint,
			Message: "no DNS server is configured for the replicas' names, so plans will be refused except in a sandbox",
		})
	}
	return d.withLineNumbers(append(problems, recommended.Check(d.Topology)...))
}
