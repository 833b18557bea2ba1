package planner

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// issuance is what a plan has to know about certificates that cert-manager issues.
type issuance struct {
	*picture
	anew    bool // the plan changes what cert-manager is asked for, so earlier certificates say nothing about the next ones
	awaited bool // cert-manager has yet to issue a certificate in some cluster, by an authority that perhaps nobody trusts yet
}

func issuanceOf(pic *picture) issuance {
	if !pic.Topology.AsksCertManager() {
		return issuance{picture: pic}
	}
	anew := slices.ContainsFunc(pic.sites, func(s *site) bool {
		return slices.ContainsFunc(s.objects, func(o regions.ObjectState) bool {
			if !isCertificate(o.Ref) || o.Live == nil {
				return false
			}
			change := objectChange(s.name, o)
			return change != nil && slices.ContainsFunc(change.Fields, issuesAnew)
		})
	})
	return issuance{pic, anew, anew || slices.ContainsFunc(pic.sites, func(s *site) bool {
		return len(certificates.Awaited(pic.Topology, s.name, pic.answers)) > 0
	})}
}

// isCertificate reports whether an object is a Certificate of cert-manager.
func isCertificate(ref regions.ObjectRef) bool {
	return ref.Kind == "Certificate" && group(ref) == "cert-manager.io"
}

// handOn gives the replicas the certificates of cert-manager in the same order in which quorate replaces its own: first all
// replicas trust the new authorities, then they get the certificates, and last they stop trusting former authorities.
func (i issuance) handOn(d *draft) {
	changed := i.steps(d, "/trust", "Add the issuer's CA to the trust bundle in %s", i.trustDue)
	if i.restartsToTrust(changed) {
		return // handOnLate does the rest
	}
	i.handCertificates(d)
	i.forgetFormer(d)
}

// handOnLate is for databases that read the authorities they trust only when they start: by now their replicas have been
// restarted for it.
func handOnLate(pic *picture, d *draft) {
	if !regions.HandsOn(pic.Topology) || !pic.Profile.Certificates.TrustedAtStart {
		return
	}
	if i := issuanceOf(pic); i.restartsToTrust(slices.ContainsFunc(pic.sites, func(s *site) bool { return i.trustDue(s) != "" })) {
		i.handCertificates(d)
	}
}

// restartsToTrust reports whether some replicas have to restart before they trust the authorities of the new certificates.
func (i issuance) restartsToTrust(changed bool) bool {
	return i.Profile.Certificates.TrustedAtStart && !NoneSecure(i.Topology, i.answers) &&
		(changed || slices.ContainsFunc(i.answers, func(s regions.ClusterState) bool { return len(unread(i.Topology, s)) > 0 }))
}

// trustDue says why the replicas of a cluster have to read again which authorities they trust. It is empty if they need not.
func (i issuance) trustDue(s *site) string {
	switch {
	case s.unproven():
		return "an earlier run (" + s.state.Record.Trust.Unproven + ") stopped before verifying that the replicas had loaded the " +
			"trusted CA certificates"
	case i.awaited:
		return "new certificates are being issued"
	case certificates.TrustChanged(i.Topology, s.name, i.answers):
		return "the CA has changed"
	}
	return ""
}

// forgetFormer has the replicas stop trusting former authorities once nobody has a certificate of them. The replicas of all
// clusters trust the same authorities, so it looks at one cluster only.
func (i issuance) forgetFormer(d *draft) {
	first := slices.IndexFunc(i.sites, func(s *site) bool { return !s.away() })
	if first < 0 || !i.awaited && !certificates.Forgets(i.Topology, i.sites[first].name, i.answers) {
		return
	}
	i.steps(d, "/forget", "Remove old CAs from the trust bundle in %s", func(*site) string {
		return "all replicas have certificates from the current CA"
	})
}

// handCertificates gives the replicas the certificates that cert-manager issued.
func (i issuance) handCertificates(d *draft) {
	i.steps(d, "", "Distribute the cert-manager certificates to the replicas in %s", func(s *site) string {
		if i.awaited || certificates.IssuedAnew(i.Topology, s.name, i.answers) {
			return "new certificates were issued"
		}
		return ""
	})
}

// steps adds one step for each cluster where it is due, and reports whether there are any. Steps with a suffix only change
// which authorities the replicas trust.
func (i issuance) steps(d *draft, suffix, summary string, due func(*site) string) bool {
	var steps []Step
	for _, s := range i.sites {
		if s.away() {
			continue
		}
		why := due(s)
		if why == "" {
			continue
		}
		step := certificatesStep(s, suffix, fmt.Sprintf(summary, s.name), why, 0)
		step.Payload.Trust, step.Payload.AskedAnew = suffix != "", i.anew
		if !putOffWhileSilent(i.picture, d, step) { // the silent cluster may not trust who issued them
			steps = append(steps, step)
		}
	}
	d.together(steps)
	return len(steps) > 0
}

// issuesAnew reports whether cert-manager issues a new certificate after a change of this field. When it renews certificates is
// its own affair.
func issuesAnew(f FieldChange) bool {
	path := fmt.Sprint(f.Path)
	return strings.Contains(path, "spec") && !strings.Contains(path, "renewBefore")
}

// Distrust says which replicas would refuse the certificates that cert-manager issued for a cluster, one clause each. If there
// are none, the certificates can be handed on.
func Distrust(t *regions.Topology, cluster string, states []regions.ClusterState, now time.Time) []string {
	offered := certificates.Offered(t, cluster, states)
	if offered == nil || NoneSecure(t, states) {
		return nil
	}
	var out []string
	for _, s := range states {
		if !Certified(t, s) || s.Certificates == nil {
			continue
		}
		trusts := s.Record.Trust.Trusted // what a run saw them read
		if trusts == "" {
			trusts = s.Certificates.Trusted
		}
		if s.Record.Trust.Unproven != "" {
			out = append(out, "the replicas in "+s.Cluster+" to reload their trust bundle")
		}
		present := certificates.Held{Trusted: trusts, Chains: offered.Chains}
		for _, want := range certificates.OfOthers(t) {
			if why := present.Problem(want, nil, now); why != "" {
				out = append(out, fmt.Sprintf("the replicas in %s to accept certificate %s of %s, which %s", s.Cluster, want.File,
					cluster, why))
			}
		}
		for _, id := range unread(t, s) {
			out = append(out, id.String()+" to restart (it loads trusted CAs only at startup)")
		}
	}
	return out
}

// unread returns the replicas that have run since before the trusted authorities changed, if the database reads these only when
// it starts.
func unread(t *regions.Topology, state regions.ClusterState) []regions.ReplicaID {
	if !certificates.TrustedAtStart(t) || state.Certificates == nil {
		return nil
	}
	var out []regions.ReplicaID
	for _, pod := range state.Pods {
		template := templateOf(state, pod)
		if template == nil || securityOf(t, template) == insecure {
			continue
		}
		metadata, _ := template["metadata"].(map[string]any)
		annotations, _ := metadata["annotations"].(map[string]any)
		mark, _ := annotations[trustAnnotation].(string)
		if read, _ := strconv.Atoi(mark); read < state.Certificates.Generation { // without a mark it has what it first got
			out = append(out, pod.ID)
		}
	}
	return out
}

// shortLived says why certificates are too short-lived to be handed on by a person; empty: they last long enough. Certificates
// that the replicas got from quorate do not count: the next ones may come from another issuer.
func shortLived(t *regions.Topology, state regions.ClusterState, all []regions.ClusterState) string {
	certs := state.Certificates
	if !regions.HandsOn(t) || certs == nil || certs.HandedOn {
		return ""
	}
	first, begins := certificates.Lasts(t, state.Cluster, all)
	if first.At.IsZero() || first.At.Sub(begins) >= certificates.LeastHandedOn {
		return ""
	}
	of := "the earliest certificate"
	if first.Authority != "" {
		of = "CA " + regions.InLine(first.Authority)
	}
	return fmt.Sprintf("the certificates are valid for only %d days (%s expires on %s), but tls.handOn requires at least %d days. "+
		"Renewed certificates reach the other clusters only when you run quorate", int(first.At.Sub(begins).Hours()/24), of,
		first.At.UTC().Format(time.DateOnly), int(certificates.LeastHandedOn.Hours()/24))
}
