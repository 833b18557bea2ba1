package view

import (
	"fmt"
	"io"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// Certificates are the certificates that the replicas of a deployment show.
type Certificates struct {
	FormatVersion string        `json:"format_version"`
	Deployment    string        `json:"deployment"`
	Certificates  []Certificate `json:"certificates"`
	// Waiting are the clusters whose replicas have yet to get newer ones.
	Waiting []WaitingCertificates `json:"waiting,omitempty"`
}

// WaitingCertificates are certificates that cert-manager issued for a cluster, but that its replicas have not got yet.
type WaitingCertificates struct {
	Cluster string    `json:"cluster"`
	Since   time.Time `json:"since"`
	Expires time.Time `json:"expires,omitzero"` // when the present certificates of the replicas do
}

// Certificate is what one replica shows.
type Certificate struct {
	Replica string    `json:"replica"`
	Expires time.Time `json:"expires,omitzero"`
	Problem string    `json:"problem,omitempty"`
}

// NewCertificates returns an empty list for a deployment.
func NewCertificates(deployment string) Certificates {
	return Certificates{FormatVersion: planner.FormatVersion, Deployment: deployment, Certificates: []Certificate{}}
}

// Add adds one replica. problem is empty if all is well.
func (c *Certificates) Add(replica string, expires time.Time, problem string) {
	c.Certificates = append(c.Certificates, Certificate{replica, expires.UTC(), problem})
}

// Text prints one line per replica.
func (c Certificates) Text(w io.Writer) {
	var rows [][]string
	for _, k := range c.Certificates {
		until, state := "", "ok"
		if !k.Expires.IsZero() {
			until = "expires " + k.Expires.Format(time.DateOnly)
		}
		if k.Problem != "" {
			state = k.Problem
		}
		rows = append(rows, []string{k.Replica, until, state})
	}
	plainTable(w, rows)
	for _, c := range c.Waiting {
		fmt.Fprintf(w, "%s: cert-manager renewed the certificates on %s, but the replicas still use the previous certificates, which "+
			"expire on %s\n", c.Cluster, c.Since.Format(time.DateOnly), c.Expires.Format(time.DateOnly))
	}
}

// AddWaiting adds the clusters whose replicas have yet to get newer certificates, and reports whether one of them needs them soon.
func (c *Certificates) AddWaiting(t *regions.Topology, states []regions.ClusterState, now time.Time) (urgent bool) {
	for _, s := range states {
		since := certificates.Waiting(t, s)
		if since.IsZero() {
			continue
		}
		ends := certificates.FirstEnd([]regions.ClusterState{s}).At
		c.Waiting = append(c.Waiting, WaitingCertificates{s.Cluster, since.UTC(), ends.UTC()})
		urgent = urgent || ends.Sub(now) < warnedBefore
	}
	return urgent
}

// CertificateStatus is about the certificate that ends first.
type CertificateStatus struct {
	Cluster string    `json:"cluster"`
	Expires time.Time `json:"expires,omitzero"`
	// Problem says why the replicas of a cluster do not get their certificates. Then Cluster is that cluster.
	Problem string `json:"problem,omitempty"`
	// Authority is the certificate authority whose end also ends the certificates of the replicas; empty: they end by themselves.
	Authority string `json:"authority,omitempty"`
	// Waiting is the time since which newer certificates have been waiting to be handed on to the replicas of that cluster.
	Waiting time.Time `json:"waiting,omitzero"`
	// Warning is about the issuer's authority, whatever the state of the certificates.
	Warning string `json:"warning,omitempty"`
	advice  string
}

func certificateStatus(t *regions.Topology, states []regions.ClusterState) *CertificateStatus {
	if regions.GivesCertificates(t) {
		if missed := missedCertificates(t, states); missed != nil {
			return missed
		}
	}
	first, waiting := certificates.FirstEnd(states), time.Time{}
	for _, s := range states {
		if since := certificates.Waiting(t, s); !since.IsZero() {
			first, waiting = certificates.FirstEnd([]regions.ClusterState{s}), since
			break
		}
	}
	if first.Cluster == "" {
		return nil
	}
	out := &CertificateStatus{
		Cluster: first.Cluster, Expires: first.At.UTC(), Authority: first.Authority, Waiting: waiting,
		Warning: planner.RenewsItself(t, states), advice: "run `quorate apply` to renew them",
	}
	switch {
	case !waiting.IsZero():
		out.advice = "cert-manager renewed them on " + waiting.Format(time.DateOnly) + "; run `quorate certs renew` to distribute the " +
			"new certificates"
	case !t.IssuesCertificates() && first.Authority != "":
		out.advice = planner.HowToRenew(t, first.Cluster)
	case !t.IssuesCertificates():
		out.advice = "renew them, then run `quorate apply` to load them into the replicas"
	case first.Authority != "":
		out.advice = "rotate the CA with `quorate certs rotate --ca`"
	}
	return out
}

// missedCertificates returns the status of the first cluster whose replicas do not get what was issued for them, or nil if there is none.
func missedCertificates(t *regions.Topology, states []regions.ClusterState) *CertificateStatus {
	for _, s := range states {
		if certs := s.Certificates; certs != nil && (len(certs.Chains) > 0 || planner.Certified(t, s)) && certs.Unmounted != "" {
			_, ends := certificates.Soonest([]regions.ClusterState{s})
			return &CertificateStatus{
				Cluster: s.Cluster, Expires: ends.UTC(), Problem: certs.Unmounted, advice: "run `quorate apply` now, before any replica " +
					"restarts",
			}
		}
	}
	return nil
}

// How long before its end the status mentions a certificate: much earlier than a plan renews it. To replace an authority takes
// longer, since clients have to follow.
const (
	warnedBefore          = 30 * 24 * time.Hour
	authorityWarnedBefore = 90 * 24 * time.Hour
)

// urgent reports whether replicas may refuse one another already, or once they restart.
func (c *CertificateStatus) urgent(now time.Time) bool {
	return c != nil && (c.Problem != "" || !c.Expires.IsZero() && c.Expires.Before(now))
}

// line warns about a certificate that ends soon. It is empty if none does.
func (c *CertificateStatus) line(now time.Time) string {
	if c == nil {
		return ""
	}
	early, why := warnedBefore, "; "
	if c.Authority != "" {
		early, why = authorityWarnedBefore, ", together with their CA "+regions.InLine(c.Authority)+"; "
	}
	switch {
	case c.Problem != "":
		return "the replicas in " + c.Cluster + " cannot mount their certificates: " + c.Problem + "; " + c.advice
	case c.Expires.Sub(now) > early && c.Waiting.IsZero():
		if c.Warning != "" {
			return regions.OneLine(c.Warning)
		}
		return ""
	case c.Expires.Before(now):
		return "the certificates in " + c.Cluster + " expired on " + c.Expires.Format(time.DateOnly) + why + c.advice
	}
	return "the certificates in " + c.Cluster + " expire on " + c.Expires.Format(time.DateOnly) + why + c.advice
}

// JSON prints one document.
func (c Certificates) JSON(w io.Writer) error { return document(w, c) }
