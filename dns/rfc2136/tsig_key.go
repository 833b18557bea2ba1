package rfc2136

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1" // RFC 8945 §6 still allows it; Key.Warnings reports it
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"io"
	"log/slog"
	"strings"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
)

// DefaultAlgorithm is used for keys that specify no algorithm.
const DefaultAlgorithm = "hmac-sha256"

// minSecretBytes is half the output size of SHA-256. Shorter secrets cause a warning.
const minSecretBytes = 16

// Key is a TSIG key (RFC 8945). The zero Key signs nothing. Only a closure holds the secret, so printing a Key cannot reveal it.
type Key struct {
	Name      string // canonical
	Algorithm string // such as "hmac-sha256"

	newMAC      func() hash.Hash
	secretBytes int
}

// NewKey returns a key with a base64 secret. An empty algorithm means DefaultAlgorithm. Errors never include an argument, because a
// swapped one could be the secret.
func NewKey(name, algorithm, secret string) (Key, error) {
	if name == "" {
		return Key{}, errors.New("the TSIG key has no name; the DNS server needs the name to identify the key")
	}
	if _, ok := mdns.IsDomainName(name); !ok || strings.ContainsAny(name, "\" \t\r\n") {
		return Key{}, errors.New("the TSIG key name is not a valid domain name (RFC 8945 §4.2)")
	}
	algorithm = cmp.Or(algorithm, DefaultAlgorithm)
	algorithm = strings.TrimSuffix(strings.ToLower(algorithm), ".")
	newHash, err := hashForAlgorithm(algorithm)
	if err != nil {
		return Key{}, err
	}
	raw, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(secret), ""))
	if err != nil || len(raw) == 0 {
		return Key{}, errors.New("the TSIG key secret is not valid base64; generate a key with tsig-keygen or keymgr -t")
	}
	if strings.ContainsAny(name, "+/=") { // base64 is a valid domain name, so a swapped secret would be printed as the name
		return Key{}, errors.New("the TSIG key name is not a valid domain name (RFC 8945 §4.2) and looks like a secret. Check that the " +
			"name and the secret are not swapped")
	}
	return Key{
		Name: dns.Canonical(name), Algorithm: algorithm, secretBytes: len(raw),
		newMAC: func() hash.Hash { return hmac.New(newHash, raw) },
	}, nil
}

// hashForAlgorithm supports the algorithms of RFC 8945 §6, except MD5 and the truncated ones.
func hashForAlgorithm(algorithm string) (func() hash.Hash, error) {
	switch algorithm {
	case "hmac-sha256":
		return sha256.New, nil
	case "hmac-sha224":
		return sha256.New224, nil
	case "hmac-sha384":
		return sha512.New384, nil
	case "hmac-sha512":
		return sha512.New, nil
	case "hmac-sha1":
		return sha1.New, nil
	case "hmac-md5", "hmac-md5.sig-alg.reg.int":
		return nil, errors.New("hmac-md5 must no longer be used for TSIG (RFC 8945 §6): create an hmac-sha256 key on the DNS server")
	default:
		return nil, errors.New("unknown TSIG algorithm: use hmac-sha256, hmac-sha224, hmac-sha384 or hmac-sha512")
	}
}

// IsZero reports whether the key is unset.
func (k Key) IsZero() bool { return k.newMAC == nil }

// NewMAC returns a new HMAC (RFC 2104), or nil for the zero Key. It lets an in-process DNS server use the key without exposing the
// secret.
func (k Key) NewMAC() hash.Hash {
	if k.newMAC == nil {
		return nil
	}
	return k.newMAC()
}

// Warnings describes the key's weaknesses, one sentence each.
func (k Key) Warnings() []string {
	var warnings []string
	if k.Algorithm == "hmac-sha1" {
		warnings = append(warnings, fmt.Sprintf("TSIG key %s uses hmac-sha1, which is no longer recommended (RFC 8945 §6): create an "+
			"hmac-sha256 key", k.Name))
	}
	if !k.IsZero() && k.secretBytes < minSecretBytes {
		warnings = append(warnings, fmt.Sprintf("the secret of TSIG key %s has only %d bytes: generate at least %d bytes with "+
			"tsig-keygen or keymgr -t", k.Name, k.secretBytes, 2*minSecretBytes))
	}
	return warnings
}

// String returns the key's name and algorithm.
func (k Key) String() string {
	if k.IsZero() {
		return "no key"
	}
	return k.Name + " (" + k.Algorithm + ")"
}

// Format prints String for every verb.
func (k Key) Format(state fmt.State, _ rune) { _, _ = io.WriteString(state, k.String()) }

// LogValue logs the key without its secret.
func (k Key) LogValue() slog.Value { return slog.StringValue(k.String()) }
