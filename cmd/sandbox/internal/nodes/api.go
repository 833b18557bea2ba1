//go:build linux

package nodes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"os"
	"time"
)

const (
	apiPoll    = 100 * time.Millisecond
	apiTimeout = 2 * time.Second
)

// awaitAPI polls /readyz, which needs no authentication (https://kubernetes.io/docs/reference/using-api/health-checks/). It returns false
// if ctx is done first.
func (s supervisor) awaitAPI(ctx context.Context, api *API) bool {
	if api == nil {
		return ctx.Err() == nil
	}
	client := &http.Client{Timeout: apiTimeout, Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12},
	}}
	authority, err := os.ReadFile(api.Authority)
	if err != nil || !client.Transport.(*http.Transport).TLSClientConfig.RootCAs.AppendCertsFromPEM(authority) {
		s.say("read the CA certificate of %s from %s: %v; starting without waiting for the API server", api.URL, api.Authority, err)
		return ctx.Err() == nil
	}
	for !isReady(ctx, client, api.URL+"/readyz") {
		if !pause(ctx, apiPoll) {
			return false
		}
	}
	return ctx.Err() == nil
}

func isReady(ctx context.Context, client *http.Client, url string) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return false
	}
	response, err := client.Do(request)
	if err != nil {
		return false
	}
	_ = response.Body.Close()
	return response.StatusCode == http.StatusOK
}
