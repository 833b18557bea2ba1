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

// issuance describes the progress of certificates that cert-manager issues.
type issuance struct {
	*picture
	anew    bool // the plan changes a Certificate, so the existing certificates will be replaced
	awaited bool // some cluster awaits a certificate, possibly from a CA that is not trusted yet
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

// isCertificate reports whether an object is a cert-manager Certificate.
func isCertificate(ref regions.ObjectRef) bool {
	return ref.Kind == "Certificate" && group(ref) == "cert-manager.io"
}

// handOn follows the order of a built-in CA rotation: all replicas trust the new CAs, then get the new certificates, and finally stop
// trusting the old CAs.
func (i issuance) handOn(d *draft) {
	changed := i.steps(d, "/trust", "Add the issuer's CA to the trust bundle in %s", i.trustDue)
	if i.restartsToTrust(changed) {
		return // distributeCertificatesAfterRestart continues
	}
	i.handCertificates(d)
	i.forgetFormer(d)
}

// handOnLate completes the distribution for databases that load trusted CAs only at startup.
func handOnLate(pic *picture, d *draft) {
	if !regions.HandsOn(pic.Topology) || !pic.Profile.Certificates.TrustedAtStart {
		return
	}
	if i := issuanceOf(pic); i.restartsToTrust(slices.ContainsFunc(pic.sites, func(s *site) bool { return i.trustDue(s) != "" })) {
		i.handCertificates(d)
	}
}

// restartsToTrust reports whether some replicas must restart to trust the CAs of the new certificates.
func (i issuance) restartsToTrust(changed bool) bool {
	return i.Profile.Certificates.TrustedAtStart && !NoneSecure(i.Topology, i.answers) &&
		(changed || slices.ContainsFunc(i.answers, func(s regions.ClusterState) bool { return len(unread(i.Topology, s)) > 0 }))
}

// trustDue returns why a cluster's replicas must reload their trust bundle, or "" if they need not.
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

// forgetFormer removes CAs from the trust bundle once no replica has a certificate from them. All clusters have the same bundle, so it
// checks only one.
func (i issuance) forgetFormer(d *draft) {
	first := slices.IndexFunc(i.sites, func(s *site) bool { return !s.away() })
	if first < 0 || !i.awaited && !certificates.Forgets(i.Topology, i.sites[first].name, i.answers) {
		return
	}
	i.steps(d, "/forget", "Remove old CAs from the trust bundle in %s", func(*site) string {
		return "all replicas have certificates from the current CA"
	})
}

func (i issuance) handCertificates(d *draft) {
	i.steps(d, "", "Distribute the cert-manager certificates to the replicas in %s", func(s *site) string {
		if i.awaited || certificates.IssuedAnew(i.Topology, s.name, i.answers) {
			return "new certificates were issued"
		}
		return ""
	})
}

// steps adds a step for each cluster for which due returns a reason, and reports whether it added any. Steps with a suffix change only
// the trust bundle.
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
		if !putOffWhileSilent(i.picture, d, step) { // the unreachable cluster may not trust the issuer
			steps = append(steps, step)
		}
	}
	d.together(steps)
	return len(steps) > 0
}

// issuesAnew reports whether changing this field makes cert-manager issue a new certificate. A change of renewBefore does not.
func issuesAnew(f FieldChange) bool {
	path := fmt.Sprint(f.Path)
	return strings.Contains(path, "spec") && !strings.Contains(path, "renewBefore")
}

// Distrust returns one clause for each reason why replicas would reject the certificates that cert-manager issued for a cluster. The
// certificates can be distributed once it is empty.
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
		trusts := s.Record.Trust.Trusted // the bundle that a run verified as loaded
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

// unread returns the replicas that started before the trust bundle changed, if the database loads it only at startup.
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
		if read, _ := strconv.Atoi(mark); read < state.Certificates.Generation { // no annotation means the first bundle
			out = append(out, pod.ID)
		}
	}
	return out
}

// shortLived reports certificates that are too short-lived for manual distribution, or returns "". It ignores certificates that quorate
// has already distributed, because the next ones may come from another issuer.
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
