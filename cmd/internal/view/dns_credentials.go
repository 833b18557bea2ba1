package view

import (
	"io"
	"time"

	"quorate.dev/quorate/planner"
)

// Values of DNSCredential.Action.
const (
	CredentialIssued  = "issued"
	CredentialKept    = "kept"
	CredentialMissing = "missing"
	CredentialRevoked = "revoked"
	CredentialFailed  = "failed" // revocation failed, so it may still be valid
	// Results of a dry run.
	CredentialWouldIssue  = "would be issued"
	CredentialWouldRevoke = "would be revoked"
)

// DNSCredentialList lists the credentials of the in-cluster DNS servers. It never contains a token.
type DNSCredentialList struct {
	FormatVersion string          `json:"format_version"`
	Deployment    string          `json:"deployment"`
	Credentials   []DNSCredential `json:"credentials"`
}

// DNSCredential lets one cluster's DNS server watch another cluster.
type DNSCredential struct {
	Cluster string    `json:"cluster"`
	Watches string    `json:"watches"`
	Action  string    `json:"action"` // one of the Credential constants
	Expires time.Time `json:"expires,omitzero"`
}

// NewDNSCredentialList returns an empty list for a deployment.
func NewDNSCredentialList(deployment string) DNSCredentialList {
	return DNSCredentialList{FormatVersion: planner.FormatVersion, Deployment: deployment, Credentials: []DNSCredential{}}
}

// Add adds one credential. expires is zero if there is none.
func (c *DNSCredentialList) Add(cluster, watches, action string, expires time.Time) {
	c.Credentials = append(c.Credentials, DNSCredential{cluster, watches, action, expires.UTC()})
}

// WriteText prints one line per credential.
func (c DNSCredentialList) WriteText(w io.Writer) {
	var rows [][]string
	for _, k := range c.Credentials {
		until := ""
		if !k.Expires.IsZero() {
			until = "expires " + k.Expires.Format(time.RFC3339)
		}
		rows = append(rows, []string{k.Cluster, "watches " + k.Watches, k.Action, until})
	}
	writePlainTable(w, rows)
}

// WriteJSON prints one document.
func (c DNSCredentialList) WriteJSON(w io.Writer) error { return writeJSONDocument(w, c) }
