package servers

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
)

// TSIGKey is a shared key (RFC 8945). Printing it does not reveal the secret.
type TSIGKey struct {
	Name      string // absolute
	Algorithm string // such as hmac-sha256
	Secret    string // base64
}

// NewKey returns a key with a random 32-byte secret.
func NewKey(name, algorithm string) TSIGKey {
	secret := make([]byte, 32)
	_, _ = rand.Read(secret) // never fails
	return TSIGKey{Name: name, Algorithm: algorithm, Secret: base64.StdEncoding.EncodeToString(secret)}
}

// IsZero reports whether the key is unset.
func (k TSIGKey) IsZero() bool { return k.Name == "" }

// String returns the key's name and algorithm.
func (k TSIGKey) String() string { return k.Name + " (" + k.Algorithm + ")" }

// GoString is like String.
func (k TSIGKey) GoString() string { return k.String() }

// BIND formats the key as a named.conf statement, which nsupdate, dig and kdig also accept.
func (k TSIGKey) BIND() string {
	return fmt.Sprintf("key \"%s\" {\n\talgorithm %s;\n\tsecret \"%s\";\n};\n", k.Name, k.Algorithm, k.Secret)
}

// Knot formats the key like keymgr -t.
func (k TSIGKey) Knot() string {
	return fmt.Sprintf("# %s:%s:%s\nkey:\n  - id: %s\n    algorithm: %s\n    secret: %s\n", k.Algorithm, k.Name, k.Secret, k.Name,
		k.Algorithm, k.Secret)
}
