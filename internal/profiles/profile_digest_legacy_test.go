package profiles

import (
	"testing"
	"testing/fstest"

	"gotest.tools/v3/assert"
)

// A new profile needs no legacy definition, and the plain variant is the fallback for TLS.
func TestLegacyDefinitionIsOptional(t *testing.T) {
	t.Parallel()
	digest, err := legacyDigestV1(fstest.MapFS{}, ConnectionOptions{AdvertisedScheme: "http"})
	assert.NilError(t, err)
	assert.Equal(t, digest, "")
	dir := fstest.MapFS{"former/plain.json": {Data: []byte("{}")}}
	plain, err := legacyDigestV1(dir, ConnectionOptions{AdvertisedScheme: "http"})
	assert.NilError(t, err)
	secure, err := legacyDigestV1(dir, ConnectionOptions{CertDir: "/certs", AdvertisedScheme: "https"})
	assert.NilError(t, err)
	assert.Assert(t, plain != "" && plain == secure)
}
