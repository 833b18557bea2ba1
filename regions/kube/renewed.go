package kube

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"sync"

	"quorate.dev/quorate/regions"
)

// renewed holds renewed tokens that replace the mounted ones until the files change. A Secret update takes about a minute to reach a pod,
// and may have failed.
type renewed struct {
	mu     sync.Mutex
	tokens map[string]renewedToken
}

type renewedToken struct {
	token *secretToken
	file  []byte // the token file's content at the time of the renewal
}

func (m *Mounted) use(cluster string, token *secretToken) {
	file, _ := os.ReadFile(m.tokenFile(cluster)) // an unreadable file counts as empty
	m.renewed.mu.Lock()
	defer m.renewed.mu.Unlock()
	if m.renewed.tokens == nil {
		m.renewed.tokens = map[string]renewedToken{}
	}
	m.renewed.tokens[cluster] = renewedToken{token, file}
}

func (m *Mounted) tokenFile(cluster string) string {
	return filepath.Join(m.dir, regions.CredentialsToken(cluster))
}

// followFiles replaces an override whose file has changed, so that the latest write wins. client-go would keep using its cached token for
// up to a minute.
func (m *Mounted) followFiles() {
	m.renewed.mu.Lock()
	defer m.renewed.mu.Unlock()
	for cluster, token := range m.renewed.tokens {
		if file, err := os.ReadFile(m.tokenFile(cluster)); err == nil && len(file) > 0 && !bytes.Equal(file, token.file) {
			m.renewed.tokens[cluster] = renewedToken{&secretToken{bytes.TrimSpace(file)}, file}
		}
	}
}

func (r *renewed) token(cluster string) *secretToken {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.tokens[cluster].token
}

// bearer replaces the Authorization header that client-go's outer RoundTripper has set, if there is a renewed token.
type bearer struct {
	next    http.RoundTripper
	renewed *renewed
	cluster string
}

var _ http.RoundTripper = bearer{}

// RoundTrip implements http.RoundTripper.
func (b bearer) RoundTrip(request *http.Request) (*http.Response, error) {
	if token := b.renewed.token(b.cluster); token != nil {
		request = request.Clone(request.Context())
		request.Header.Set("Authorization", "Bearer "+string(token.value))
	}
	return b.next.RoundTrip(request)
}

// WrappedRoundTripper exposes the inner transport to client-go (apimachinery, util/net).
func (b bearer) WrappedRoundTripper() http.RoundTripper { return b.next }
