package view

import (
	"io"
	"time"

	"quorate.dev/quorate/planner"
)

// What happened to a credential.
const (
	CredentialIssued  = "issued"
	CredentialKept    = "kept"
	CredentialMissing = "missing"
	CredentialRevoked = "revoked" // it existed, and has been ended
	CredentialFailed  = "failed"  // it could not be ended, and may still be valid
	// Of a dry run: CredentialDue would be issued, and CredentialDoomed ended.
	CredentialDue    = "would be issued"
	CredentialDoomed = "would be revoked"
)

// Credentials says which credentials the name servers inside the clusters have, but never shows a token.
type Credentials struct {
	FormatVersion string       `json:"format_version"`
	Deployment    string       `json:"deployment"`
	Credentials   []Credential `json:"credentials"`
}

// Credential lets the name server of one cluster watch another one.
type Credential struct {
	Cluster string    `json:"cluster"`
	Watches string    `json:"watches"`
	Action  string    `json:"action"` // issued | kept | missing | revoked | failed | would be issued | would be revoked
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
