package subprocess

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// TokenWithValidity returns the token that a sandbox's API server would have issued at another time. A TokenRequest cannot stand in,
// because it grants at least ten minutes.
func TokenWithValidity(t testing.TB, kubeconfig string, token []byte, cluster string, issued, expires time.Time) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(filepath.Dir(kubeconfig), "credentials", cluster, "service-accounts.key"))
	assert.NilError(t, err)
	block, _ := pem.Decode(text)
	key, err := x509.ParseECPrivateKey(block.Bytes)
	assert.NilError(t, err)
	parts, encoding := bytes.Split(token, []byte(".")), base64.RawURLEncoding
	payload, err := encoding.DecodeString(string(parts[1]))
	assert.NilError(t, err)
	var claims map[string]any
	assert.NilError(t, json.Unmarshal(payload, &claims))
	claims["iat"], claims["nbf"], claims["exp"] = issued.Unix(), issued.Unix(), expires.Unix()
	payload, err = json.Marshal(claims)
	assert.NilError(t, err)
	signed := string(parts[0]) + "." + encoding.EncodeToString(payload)
	digest := sha256.Sum256([]byte(signed))
	r, s, err := ecdsa.Sign(rand.Reader, key, digest[:])
	assert.NilError(t, err)
	signature := append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...) // ES256: RFC 7518, section 3.4
	return []byte(signed + "." + encoding.EncodeToString(signature))
}
