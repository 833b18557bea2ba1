package issuing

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

// Checked is the result of checking the certificate that a replica serves.
type Checked struct {
	Replica regions.ReplicaID
	Ends    time.Time // expiry; zero if the replica served no certificate
	Problem string    // empty if the certificate is valid
}

// Check fetches each running replica's certificate and verifies it as a client would. The results are sorted by expiry.
func (p Certificates) Check(ctx context.Context, observed []planner.Observation) []Checked {
	states := planner.States(observed)
	witnesses := p.witnesses(ctx, states)
	ca := p.findCA(ctx, observed, witnesses)
	states = informed(states, ca.Trust)
	names := dns.Names(p.Topology, planner.Slots(p.Input(observed)))
	var out []Checked
	for _, state := range states {
		for _, pod := range state.Pods {
			if !pod.Running() {
				continue
			}
			c := Checked{Replica: pod.ID}
			// An adopted deployment gets its certificates elsewhere.
			if p.Topology.MountsCertificates() && planner.RunsInsecurely(p.Topology, state, pod) {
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
			chain, err := p.ShownChain(ctx, out[i].Replica)
			if err != nil {
				out[i].Problem = "could not be checked: " + err.Error()
				return
			}
			ends, problem := p.judge(states, chain, out[i].Replica, names)
			out[i].Ends, out[i].Problem = ends, cmp.Or(problem, distrust(ca, out[i].Replica, witnesses))
		})
	}
	group.Wait()
	slices.SortStableFunc(out, func(a, b Checked) int { return cmp.Or(a.Ends.Compare(b.Ends), a.Replica.Compare(b.Replica)) })
	return out
}

// informed returns the states, filling in the CA bundle that the replicas report where a cluster records none.
func informed(states []regions.ClusterState, trust certificates.Trust) []regions.ClusterState {
	out := slices.Clone(states)
	for i, s := range out {
		told := regions.CertificatesState{}
		if s.Certificates != nil {
			told = *s.Certificates
		}
		told.Trusted = cmp.Or(told.Trusted, trust.Trusted)
		out[i].Certificates = &told
	}
	return out
}

// distrust reports that a replica does not trust the stored CA, which would issue its next certificate. It returns "" if the replica
// trusts that CA or its CA bundle is unknown.
func distrust(ca planner.CA, id regions.ReplicaID, witnesses []certificates.Witness) string {
	own := certificates.Agreed(slices.DeleteFunc(slices.Clone(witnesses), func(w certificates.Witness) bool {
		return w.Cluster != id.Cluster || w.Replica != "" && w.Replica != id.Pod()
	}))
	if ca.Kept == "" || own.Trusted == "" || own.Includes(ca.Kept) {
		return ""
	}
	return "was not issued by the deployment's CA (stored in " + strings.Join(ca.KeptIn, ", ") + "), and the replica does not trust the " +
		"deployment's CA"
}

// judge verifies a replica's chain against each cluster's CA bundle and against every DNS name of the replica. It also returns when the
// chain expires.
func (p Certificates) judge(
	states []regions.ClusterState, chain []*x509.Certificate, id regions.ReplicaID, names []dns.Name,
) (ends time.Time, problem string) {
	dialled := []string{planner.Host(p.Topology, id)}
	for _, state := range states {
		if now := planner.HostNow(p.Topology, state, id); state.Cluster == id.Cluster && now != dialled[0] {
			dialled = append(dialled, now) // in use until the replica restarts
		}
	}
	for _, n := range names {
		if slices.Contains(n.Replicas, id) {
			dialled = append(dialled, n.Name)
		}
	}
	ends = chain[0].NotAfter
	for _, want := range p.shown(id.Cluster, chain[0]) {
		files := certificates.Held{Chains: map[string]string{want.File: string(certificates.Encode(chain))}}
		for _, state := range states {
			as := " (checked against the CA bundle of " + state.Cluster + ")"
			switch files.Trusted = state.Certificates.Trusted; {
			case files.Trusted == "" && p.Topology.MountsCertificates():
				return ends, "cannot be checked, because quorate does not know which CAs the replicas in " + state.Cluster + " trust"
			case files.Trusted == "": // with a custom base, the bundle may exist only in pods that cannot print it
				files.Trusted, as = string(certificates.Encode(chain[min(1, len(chain)-1):])), ""
			}
			if until := files.Ends(want.File); until.Before(ends) {
				ends = until
			}
			if why := files.Problem(want, dialled, p.Now()); why != "" {
				return ends, why + as
			}
		}
	}
	return ends, ""
}

// shown returns the certificates that a cluster's replicas must serve. With a custom base, any subject is accepted.
func (p Certificates) shown(cluster string, leaf *x509.Certificate) []certificates.Wanted {
	c, _ := p.Topology.ClusterByName(cluster)
	var wanted []certificates.Wanted
	switch {
	case p.Topology.IssuesCertificates():
		wanted = certificates.For(p.Topology, c, p.Profile.Certificates)
	case p.Topology.MountsCertificates():
		wanted = certificates.OfOthers(p.Topology)
	default:
		wanted = []certificates.Wanted{{User: leaf.Subject.CommonName, Server: true}}
	}
	return slices.DeleteFunc(wanted, func(w certificates.Wanted) bool { return !w.Server })
}

// Missed explains, for each affected cluster, why its pods do not get the certificates that quorate provides. The clusters must have been
// observed with [session.MissCertificates].
func Missed(t *regions.Topology, observed []planner.Observation) []string {
	var out []string
	for _, s := range planner.States(observed) {
		if regions.GivesCertificates(t) && s.Certificates != nil && s.Certificates.Unmounted != "" &&
			planner.Certified(t, s) {
			out = append(out, s.Cluster+": "+s.Certificates.Unmounted)
		}
	}
	return out
}
