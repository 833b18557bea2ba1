package view

import (
	"fmt"
	"io"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// Certificates lists the certificates that a deployment's replicas serve.
type Certificates struct {
	FormatVersion string        `json:"format_version"`
	Deployment    string        `json:"deployment"`
	Certificates  []Certificate `json:"certificates"`
	// Waiting lists the clusters whose replicas have not received renewed certificates yet.
	Waiting []WaitingCertificates `json:"waiting,omitempty"`
}

// WaitingCertificates describes certificates that cert-manager issued for a cluster but that are not distributed yet.
type WaitingCertificates struct {
	Cluster string    `json:"cluster"`
	Since   time.Time `json:"since"`
	Expires time.Time `json:"expires,omitzero"` // of the certificates still in use
}

// Certificate is the certificate that one replica serves.
type Certificate struct {
	Replica string    `json:"replica"`
	Expires time.Time `json:"expires,omitzero"`
	Problem string    `json:"problem,omitempty"`
}

// NewCertificates returns an empty list for a deployment.
func NewCertificates(deployment string) Certificates {
	return Certificates{FormatVersion: planner.FormatVersion, Deployment: deployment, Certificates: []Certificate{}}
}

// Add adds one replica. problem is empty if its certificate is valid.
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

// AddWaiting adds the clusters with undistributed certificates, and reports whether any of their current ones expires soon.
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

// CertificateStatus describes the certificate that expires first.
type CertificateStatus struct {
	Cluster string    `json:"cluster"`
	Expires time.Time `json:"expires,omitzero"`
	// Problem explains why the replicas in Cluster cannot mount their certificates.
	Problem string `json:"problem,omitempty"`
	// Authority is the CA whose expiry limits the replicas' certificates, if any.
	Authority string `json:"authority,omitempty"`
	// Waiting is when cert-manager issued certificates that are not distributed to Cluster yet.
	Waiting time.Time `json:"waiting,omitzero"`
	// Warning concerns the issuer's CA, regardless of the state of the certificates.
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

// missedCertificates returns the status of the first cluster whose replicas cannot mount their certificates, or nil.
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

// How long before expiry the status warns. Rotating a CA takes longer, because clients must be updated too.
const (
	warnedBefore          = 30 * 24 * time.Hour
	authorityWarnedBefore = 90 * 24 * time.Hour
)

// urgent reports whether replicas may reject each other now or after a restart.
func (c *CertificateStatus) urgent(now time.Time) bool {
	return c != nil && (c.Problem != "" || !c.Expires.IsZero() && c.Expires.Before(now))
}

// line returns "" if there is nothing to warn about.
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
