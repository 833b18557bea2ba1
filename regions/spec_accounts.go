package regions

import (
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
)

// DeclaredDatabase is a database that quorate creates, or adopts if it exists. quorate never drops it.
type DeclaredDatabase struct {
	Name  string `yaml:"name" json:"name"`   // the database's name, which is used exactly as written
	Owner string `yaml:"owner" json:"owner"` // the name of a role in spec.roles
	// Extensions are created in the database if they are missing. The image must have them.
	Extensions []string `yaml:"extensions,omitempty" json:"extensions,omitempty"`
}

// DeclaredRole is a login role that quorate creates, or adopts if it exists. quorate never drops it.
type DeclaredRole struct {
	Name string `yaml:"name" json:"name"` // the role's name, which is used exactly as written
	// MemberOf lists roles that are granted to it. Other memberships stay as they are.
	MemberOf []string `yaml:"memberOf,omitempty" json:"memberOf,omitempty"`
	// ConnectionLimit is the number of connections that the role may have to each server, or -1 for no limit. Default: not managed.
	ConnectionLimit *int `yaml:"connectionLimit,omitempty" json:"connectionLimit,omitempty"`
	// PasswordSecret names a Secret of yours whose key "password" has the password. It must be equal in a majority of clusters. Default:
	// quorate generates the password.
	PasswordSecret string `yaml:"passwordSecret,omitempty" json:"passwordSecret,omitempty"`
	// Database is the database that the role's connection Secret names. Default: the first that the role owns, otherwise the first in
	// spec.databases.
	Database string `yaml:"database,omitempty" json:"database,omitempty"`
	// SecretAnnotations are set on the role's connection Secret, for example for a controller that replicates it to other namespaces.
	SecretAnnotations map[string]string `yaml:"secretAnnotations,omitempty" json:"secretAnnotations,omitempty"`
}

// IsMemberOfItself reports whether the declared memberships lead from a role back to it.
func (s *Spec) IsMemberOfItself(role string) bool {
	reached := []string{role}
	for i := 0; i < len(reached); i++ {
		for _, member := range s.Roles { // follows the memberships backwards, so only declared roles are visited
			switch {
			case !slices.Contains(member.MemberOf, reached[i]):
			case member.Name == role:
				return true
			case !slices.Contains(reached, member.Name):
				reached = append(reached, member.Name)
			}
		}
	}
	return false
}

// SecretAnnotationPrefix marks the entries of a connection Secret's data that stand for its annotations. No real key has a colon.
const SecretAnnotationPrefix = "annotation:"

var notInLabel = regexp.MustCompile(`[^a-z0-9]+`)

// ConnectionSecretName returns the name of a role's connection Secret. A role whose name is not a DNS label gets a hash as well.
func ConnectionSecretName(deployment, role string) string {
	label := strings.Trim(notInLabel.ReplaceAllString(strings.ToLower(role), "-"), "-")
	if label != role {
		sum := sha256.Sum256([]byte(role))
		label = strings.TrimPrefix(label+"-"+hex.EncodeToString(sum[:4]), "-")
	}
	return deployment + "-role-" + label
}

// ConnectionSecretNames returns the names of the connection Secrets of spec.roles, in order.
func (t *Topology) ConnectionSecretNames() (names []string) {
	for _, role := range t.Spec.Roles {
		names = append(names, ConnectionSecretName(t.Metadata.Name, role.Name))
	}
	return names
}
