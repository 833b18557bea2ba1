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
	CredentialDue    = "would be issued"
	CredentialDoomed = "would be revoked"
)

// Credentials lists the credentials of the in-cluster DNS servers. It never contains a token.
type Credentials struct {
	FormatVersion string       `json:"format_version"`
	Deployment    string       `json:"deployment"`
	Credentials   []Credential `json:"credentials"`
}

// Credential lets one cluster's DNS server watch another cluster.
type Credential struct {
	Cluster string    `json:"cluster"`
	Watches string    `json:"watches"`
	Action  string    `json:"action"` // one of the Credential constants
	Expires time.Time `json:"expires,omitzero"`
}

// NewCredentials returns an empty list for a deployment.
func NewCredentials(deployment string) Credentials {
	return Credentials{FormatVersion: planner.FormatVersion, Deployment: deployment, Credentials: []Credential{}}
}

// Add adds one credential. expires is zero if there is none.
func (c *Credentials) Add(cluster, watches, action string, expires time.Time) {
	c.Credentials = append(c.Credentials, Credential{cluster, watches, action, expires.UTC()})
}

// Text prints one line per credential.
func (c Credentials) Text(w io.Writer) {
	var rows [][]string
	for _, k := range c.Credentials {
		until := ""
		if !k.Expires.IsZero() {
			until = "expires " + k.Expires.Format(time.RFC3339)
		}
		rows = append(rows, []string{k.Cluster, "watches " + k.Watches, k.Action, until})
	}
	plainTable(w, rows)
}

// JSON prints one document.
func (c Credentials) JSON(w io.Writer) error { return document(w, c) }
