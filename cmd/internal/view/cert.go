package view

import (
	"fmt"
	"io"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// CertificateList lists the certificates that a deployment's replicas serve.
type CertificateList struct {
	FormatVersion string               `json:"format_version"`
	Deployment    string               `json:"deployment"`
	Certificates  []ReplicaCertificate `json:"certificates"`
	// Pending lists the clusters whose replicas have not received renewed certificates yet.
	Pending []PendingCertificates `json:"waiting,omitempty"`
	// CAKeyUnchecked is true if the user may not read the CA's private key.
	CAKeyUnchecked bool `json:"ca_key_unchecked,omitempty"`
}

// PendingCertificates describes certificates that cert-manager issued for a cluster but that are not distributed yet.
type PendingCertificates struct {
	Cluster string    `json:"cluster"`
	Since   time.Time `json:"since"`
	Expires time.Time `json:"expires,omitzero"` // of the certificates still in use
}

// ReplicaCertificate is the certificate that one replica serves.
type ReplicaCertificate struct {
	Replica string    `json:"replica"`
	Expires time.Time `json:"expires,omitzero"`
	Problem string    `json:"problem,omitempty"`
}

// NewCertificateList returns an empty list for a deployment.
func NewCertificateList(deployment string) CertificateList {
	return CertificateList{FormatVersion: planner.FormatVersion, Deployment: deployment, Certificates: []ReplicaCertificate{}}
}

// Add adds one replica. problem is empty if its certificate is valid.
func (c *CertificateList) Add(replica string, expires time.Time, problem string) {
	c.Certificates = append(c.Certificates, ReplicaCertificate{replica, expires.UTC(), problem})
}

// WriteText prints one line per replica.
func (c CertificateList) WriteText(w io.Writer) {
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
	writePlainTable(w, rows)
	if c.CAKeyUnchecked {
		fmt.Fprintln(w, "The CA private key was not checked: no permission to read its Secret")
	}
	for _, c := range c.Pending {
		fmt.Fprintf(w, "%s: cert-manager renewed the certificates on %s, but the replicas still use the previous certificates, which "+
			"expire on %s\n", c.Cluster, c.Since.Format(time.DateOnly), c.Expires.Format(time.DateOnly))
	}
}

// AddPendingRenewals adds the clusters with undistributed certificates, and reports whether any of their current ones expires soon.
func (c *CertificateList) AddPendingRenewals(t *regions.Topology, states []regions.ClusterState, now time.Time) (urgent bool) {
	for _, s := range states {
		since := certificates.PendingDistributionSince(t, s)
		if since.IsZero() {
			continue
		}
		expires := certificates.EarliestExpiry([]regions.ClusterState{s}).At
		c.Pending = append(c.Pending, PendingCertificates{s.Cluster, since.UTC(), expires.UTC()})
		urgent = urgent || expires.Sub(now) < certExpiryWarningPeriod
	}
	return urgent
}

// CertificateStatus describes the certificate that expires first.
type CertificateStatus struct {
	Cluster string    `json:"cluster"`
	Expires time.Time `json:"expires,omitzero"`
	// Problem explains why the replicas in Cluster cannot mount their certificates.
	Problem string `json:"problem,omitempty"`
	// ExpiringCA is the CA whose expiry limits the replicas' certificates, if any.
	ExpiringCA string `json:"authority,omitempty"`
	// PendingSince is when cert-manager issued certificates that are not distributed to Cluster yet.
	PendingSince time.Time `json:"waiting,omitzero"`
	// Warning concerns the issuer's CA, regardless of the state of the certificates.
	Warning string `json:"warning,omitempty"`
	advice  string
}

func newCertificateStatus(t *regions.Topology, states []regions.ClusterState) *CertificateStatus {
	if regions.WritesCertificateSecrets(t) {
		if unmounted := findUnmountedCertificates(t, states); unmounted != nil {
			return unmounted
		}
	}
	first, pendingSince := certificates.EarliestExpiry(states), time.Time{}
	for _, s := range states {
		if since := certificates.PendingDistributionSince(t, s); !since.IsZero() {
			first, pendingSince = certificates.EarliestExpiry([]regions.ClusterState{s}), since
			break
		}
	}
	if first.Cluster == "" {
		return nil
	}
	out := &CertificateStatus{
		Cluster: first.Cluster, Expires: first.At.UTC(), ExpiringCA: first.CA, PendingSince: pendingSince,
		Warning: planner.CAAutoRenewalWarning(t, states), advice: "run `quorate apply` to renew them",
	}
	switch {
	case !pendingSince.IsZero():
		out.advice = "cert-manager renewed them on " + pendingSince.Format(time.DateOnly) + "; run `quorate certs renew` to distribute " +
			"the " +
			"new certificates"
	case !t.IssuesCertificates() && first.CA != "":
		out.advice = planner.ReissueCertificatesHint(t, first.Cluster)
	case !t.IssuesCertificates():
		out.advice = "renew them, then run `quorate apply` to load them into the replicas"
	case first.CA != "":
		out.advice = "rotate the CA with `quorate certs rotate --ca`"
	}
	return out
}

// findUnmountedCertificates returns the status of the first cluster whose replicas cannot mount their certificates, or nil.
func findUnmountedCertificates(t *regions.Topology, states []regions.ClusterState) *CertificateStatus {
	for _, s := range states {
		if certs := s.Certificates; certs != nil && (len(certs.Chains) > 0 || planner.RunsWithCertificates(t, s)) && certs.Unmounted != "" {
			_, expires := certificates.EarliestExpiryTime([]regions.ClusterState{s})
			return &CertificateStatus{
				Cluster: s.Cluster, Expires: expires.UTC(), Problem: certs.Unmounted, advice: "run `quorate apply` now, before any " +
					"replica " +
					"restarts",
			}
		}
	}
	return nil
}

// How long before expiry the status warns. Rotating a CA takes longer, because clients must be updated too.
const (
	certExpiryWarningPeriod = 30 * 24 * time.Hour
	caExpiryWarningPeriod   = 90 * 24 * time.Hour
)

// isUrgent reports whether replicas may reject each other now or after a restart.
func (c *CertificateStatus) isUrgent(now time.Time) bool {
	return c != nil && (c.Problem != "" || !c.Expires.IsZero() && c.Expires.Before(now))
}

// warningText returns "" if there is nothing to warn about.
func (c *CertificateStatus) warningText(now time.Time) string {
	if c == nil {
		return ""
	}
	warningPeriod, why := certExpiryWarningPeriod, "; "
	if c.ExpiringCA != "" {
		warningPeriod, why = caExpiryWarningPeriod, ", together with their CA "+texts.SafeValue(c.ExpiringCA)+"; "
	}
	switch {
	case c.Problem != "":
		return "the replicas in " + c.Cluster + " cannot mount their certificates: " + c.Problem + "; " + c.advice
	case c.Expires.Sub(now) > warningPeriod && c.PendingSince.IsZero():
		if c.Warning != "" {
			return texts.SafeLine(c.Warning)
		}
		return ""
	case c.Expires.Before(now):
		return "the certificates in " + c.Cluster + " expired on " + c.Expires.Format(time.DateOnly) + why + c.advice
	}
	return "the certificates in " + c.Cluster + " expire on " + c.Expires.Format(time.DateOnly) + why + c.advice
}

// WriteJSON prints one document.
func (c CertificateList) WriteJSON(w io.Writer) error { return writeJSONDocument(w, c) }
