package certissuer

import (
	"cmp"
	"context"
	"crypto/x509"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// CheckResult is the result of checking the certificate that a replica serves.
type CheckResult struct {
	Replica regions.ReplicaID
	Expires time.Time // expiry; zero if the replica served no certificate
	Problem string    // empty if the certificate is valid
	// CAUnread is true if reading the CA's private key is forbidden, so that the certificate was not compared with it.
	CAUnread bool
}

// CheckReplicas fetches each running replica's certificate and verifies it as a client would. The results are sorted by expiry.
func (p Issuer) CheckReplicas(ctx context.Context, observed []planner.Observation) []CheckResult {
	states := planner.ReachableStates(observed)
	reports := p.collectTrustReports(ctx, states)
	ca := p.findCAFromReports(ctx, observed, reports)
	states = withReportedTrust(states, ca.Trust)
	names := dns.Names(p.Topology, planner.SeedReplicas(p.PlanInput(observed)))
	var out []CheckResult
	for _, state := range states {
		for _, pod := range state.Pods {
			if !pod.Running() {
				continue
			}
			c := CheckResult{Replica: pod.ID, CAUnread: ca.Unread != "" && p.Topology.IssuesCertificates()}
			// An adopted deployment gets its certificates elsewhere.
			if p.Topology.MountsCertificates() && planner.RunsWithoutTLS(p.Topology, state, pod) {
				c.Problem = "was started without a certificate. Run `quorate apply` to restart the replica with TLS"
			}
			out = append(out, c)
		}
	}
	var group sync.WaitGroup
	for i := range out {
		if out[i].Problem != "" {
			continue
		}
		group.Go(func() {
			chain, err := p.FetchServedChain(ctx, out[i].Replica)
			if err != nil {
				out[i].Problem = "could not be checked: " + err.Error()
				return
			}
			expiry, problem := p.verifyServedChain(states, chain, out[i].Replica, names)
			out[i].Expires, out[i].Problem = expiry, cmp.Or(problem, describeUntrustedCA(ca, out[i].Replica, reports))
		})
	}
	group.Wait()
	slices.SortStableFunc(out, func(a, b CheckResult) int { return cmp.Or(a.Expires.Compare(b.Expires), a.Replica.Compare(b.Replica)) })
	return out
}

// withReportedTrust returns the states, filling in the CA bundle that the replicas report where a cluster records none.
func withReportedTrust(states []regions.ClusterState, trust certificates.MajorityTrust) []regions.ClusterState {
	out := slices.Clone(states)
	for i, s := range out {
		certState := regions.CertificatesState{}
		if s.Certificates != nil {
			certState = *s.Certificates
		}
		certState.Trusted = cmp.Or(certState.Trusted, trust.Trusted)
		out[i].Certificates = &certState
	}
	return out
}

// describeUntrustedCA reports that a replica does not trust the stored CA, which would issue its next certificate. It returns "" if the
// replica trusts that CA or its CA bundle is unknown.
func describeUntrustedCA(ca planner.CA, id regions.ReplicaID, reports []certificates.TrustReport) string {
	own := certificates.ComputeMajorityTrust(slices.DeleteFunc(slices.Clone(reports), func(w certificates.TrustReport) bool {
		return w.Cluster != id.Cluster || w.Replica != "" && w.Replica != id.Pod()
	}))
	if ca.Retained == "" || own.Trusted == "" || own.IncludesAny(ca.Retained) {
		return ""
	}
	return "was not issued by the deployment's CA (stored in " + strings.Join(ca.RetainedIn, ", ") +
		"), and the replica does not trust the " +
		"deployment's CA"
}

// verifyServedChain verifies a replica's chain against each cluster's CA bundle and against every DNS name of the replica. It also
// returns when the chain expires.
func (p Issuer) verifyServedChain(
	states []regions.ClusterState, chain []*x509.Certificate, id regions.ReplicaID, names []dns.Name,
) (expiry time.Time, problem string) {
	hostnames := []string{planner.Hostname(p.Topology, id)}
	for _, state := range states {
		if now := planner.CurrentHostname(p.Topology, state, id); state.Cluster == id.Cluster && now != hostnames[0] {
			hostnames = append(hostnames, now) // in use until the replica restarts
		}
	}
	for _, n := range names {
		if slices.Contains(n.Replicas, id) {
			hostnames = append(hostnames, n.Name)
		}
	}
	expiry = chain[0].NotAfter
	for _, want := range p.expectedServerCertificates(id.Cluster, chain[0]) {
		files := certificates.ClusterFiles{Chains: map[string]string{want.File: string(certificates.Encode(chain))}}
		for _, state := range states {
			bundleNote := " (checked against the CA bundle of " + state.Cluster + ")"
			switch files.Trusted = state.Certificates.Trusted; {
			case files.Trusted == "" && p.Topology.MountsCertificates():
				return expiry, "cannot be checked, because quorate does not know which CAs the replicas in " + state.Cluster + " trust"
			case files.Trusted == "": // with a custom base, the bundle may exist only in pods that cannot print it
				files.Trusted, bundleNote = string(certificates.Encode(chain[min(1, len(chain)-1):])), ""
			}
			if until := files.ExpiresAt(want.File); until.Before(expiry) {
				expiry = until
			}
			if reason := files.DescribeProblem(want, hostnames, p.Now()); reason != "" {
				return expiry, reason + bundleNote
			}
		}
	}
	return expiry, ""
}

// expectedServerCertificates returns the certificates that a cluster's replicas must serve. With a custom base, any subject is accepted.
func (p Issuer) expectedServerCertificates(cluster string, leaf *x509.Certificate) []certificates.Requirement {
	c, _ := p.Topology.ClusterByName(cluster)
	var wanted []certificates.Requirement
	switch {
	case p.Topology.IssuesCertificates():
		wanted = certificates.RequiredForCluster(p.Topology, c, p.Profile.Certificates)
	case p.Topology.MountsCertificates():
		wanted = certificates.RequiredFromExternalIssuer(p.Topology)
	default:
		wanted = []certificates.Requirement{{User: leaf.Subject.CommonName, Server: true}}
	}
	return slices.DeleteFunc(wanted, func(w certificates.Requirement) bool { return !w.Server })
}

// DescribeUnmountedCertificates explains, for each affected cluster, why its pods do not get the certificates that quorate provides. The
// clusters must have been observed with [session.EnableCertMountChecks].
func DescribeUnmountedCertificates(t *regions.Topology, observed []planner.Observation) []string {
	var out []string
	for _, s := range planner.ReachableStates(observed) {
		if regions.WritesCertificateSecrets(t) && s.Certificates != nil && s.Certificates.Unmounted != "" &&
			planner.RunsWithCertificates(t, s) {
			out = append(out, s.Cluster+": "+s.Certificates.Unmounted)
		}
	}
	return out
}
