package planner

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// certify gives the replicas in every cluster the certificates that they need, before any replica starts or restarts.
func certify(pic *picture, d *draft) {
	if pic.Topology.Secure() && !regions.RequiresCertificates(pic.Topology) {
		d.note("traffic between replicas is unencrypted, and clients can connect with or without a certificate. Once all clients use " +
			"https, remove tls.certificates from the topology")
	}
	if pic.Topology.BringsCertificates() {
		useBrought(pic, d)
	}
	if !pic.Topology.IssuesCertificates() {
		return
	}
	_, present := certificates.Generations(pic.answers)
	target := pic.generation()
	refuseUnsigned(pic, d)
	issueDue(pic, d, present, target)
	replaceAuthority(pic, d, target)
	ends := certificates.AuthorityEnds(pic.answers)
	switch {
	case certificates.Move(target) == certificates.MoveTrustBoth:
		d.note("once the replicas in all clusters trust the new CA, issue a new certificate to every client (`quorate certs client`), " +
			"then run `quorate certs rotate --finish`")
	case target == present && !ends.IsZero() && ends.Sub(pic.Now) < certificates.Lifetime/2:
		d.note("the CA expires on " + ends.UTC().Format(time.DateOnly) + ", and no certificate is valid beyond that date. Rotate the CA " +
			"with `quorate certs rotate --ca`")
	}
}

// issueDue issues certificates that are missing, expiring or being rotated. It skips clusters that a CA rotation phase gives new
// certificates anyway.
func issueDue(pic *picture, d *draft, present, target int) {
	var steps []Step
	for _, s := range pic.sites {
		if s.away() {
			continue
		}
		generation := present // so that replicas with new certificates and the others trust each other
		if s.certified() {
			generation = s.state.Certificates.Generation
		}
		why := certificates.DueIn(pic.Topology, s.name, s.state.Certificates, pic.Now)
		if why == "" && pic.Rotation == RotateCertificates {
			why = "rotation was requested"
		}
		step := certificatesStep(s, "", "Issue certificates for "+s.name, why, generation)
		if why == "" && s.unproven() { // before any rotation phase that depends on them
			step = unprovenStep(s, generation)
		} else if why == "" || (s.certified() || pic.replacement() > 0) && generation < target {
			continue
		}
		step.Payload.Together = generation > 0 && generation == pic.CA.Replaces // some replicas may have lost their keys too
		if pic.Rotation == RotateCertificates {
			step.Payload.IssuedAfter = pic.Now
		}
		steps = append(steps, step)
	}
	d.together(steps)
}

// replaceAuthority completes each rotation phase in all clusters before the next, so that the replicas always trust each other.
func replaceAuthority(pic *picture, d *draft, target int) {
	lowest, highest := certificates.Generations(pic.answers)
	if next := pic.replacement(); next > 0 {
		replaceLost(pic, d, next)
		return
	}
	// Starting no lower than highest lets a lost CA be replaced in one phase, regardless of any earlier rotation.
	for generation := max(lowest+1, highest); generation <= target; generation++ {
		var steps []Step
		for _, s := range pic.sites {
			if s.certified() && s.state.Certificates.Generation >= generation || s.away() {
				continue
			}
			steps = append(steps, replacingStep(s, generation))
		}
		d.together(steps)
	}
}

func replacingStep(s *site, generation int) Step {
	id, summary := "/finish", "Remove the old CA from the trust bundle in "+s.name
	switch certificates.Move(generation) {
	case certificates.MoveTrustBoth:
		id, summary = "/begin", "Add the new CA to the trust bundle in "+s.name
	case certificates.MoveIssue:
		id, summary = "/move", "Issue certificates for "+s.name+" from the new CA"
	}
	return certificatesStep(s, id, summary, "part of the CA rotation", generation)
}

// replaceLost adds a new CA to the trust bundle beside the CA whose key is lost. Clusters that keep their certificates go first: once
// they trust both CAs, the others can serve certificates from the new one.
func replaceLost(pic *picture, d *draft, generation int) {
	var carrying, anew []Step
	without := pic.withoutKeys()
	for _, s := range pic.sites {
		if s.away() || s.certified() && s.state.Certificates.Generation >= generation {
			continue
		}
		step := replacingStep(s, generation)
		step.Why = "the private key of the current CA is lost"
		if slices.Contains(without, s.name) {
			step.Payload.Together = true
			anew = append(anew, step)
		} else {
			carrying = append(carrying, step)
		}
	}
	d.together(carrying)
	d.together(anew)
}

// unproven reports whether a run issued certificates but stopped before verifying that all replicas serve them.
func (s *site) unproven() bool { return s.state.Record.Trust.Unproven != "" }

func unprovenStep(s *site, generation int) Step {
	why := "run " + s.state.Record.Trust.Unproven + " stopped before verifying the certificates"
	return certificatesStep(s, "", "Verify that the replicas in "+s.name+" serve their new certificates", why, generation)
}

func certificatesStep(s *site, suffix, summary, why string, generation int) Step {
	return Step{
		ID: s.name + "/certificates" + suffix, Kind: KindHook, Cluster: s.name, Region: s.region, Summary: summary, Why: why,
		Payload: Payload{Hook: HookCertificates, Generation: generation},
	}
}

// certified reports whether the replicas have certificates, valid or not, from the deployment's own CA.
func (s *site) certified() bool {
	certs := s.state.Certificates
	return certs != nil && len(certs.Chains) > 0 && !certs.OfOthers
}

// together adds steps that run in parallel. The next step in the chain waits for all of them.
func (d *draft) together(steps []Step) {
	var added []string
	for _, s := range steps {
		added = append(added, d.add(s, d.before()...))
	}
	if len(added) > 0 {
		d.last = slices.Clip(added)
	}
}
