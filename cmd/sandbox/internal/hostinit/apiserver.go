//go:build linux

package hostinit

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"os"
	"time"
)

const (
	apiServerPollInterval   = 100 * time.Millisecond
	apiServerRequestTimeout = 2 * time.Second
)

// waitForAPIServer polls /readyz, which needs no authentication (https://kubernetes.io/docs/reference/using-api/health-checks/). It
// returns false if ctx is done first.
func (s supervisor) waitForAPIServer(ctx context.Context, api *APIServer) bool {
	if api == nil {
		return ctx.Err() == nil
	}
	client := &http.Client{Timeout: apiServerRequestTimeout, Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12},
	}}
	caCert, err := os.ReadFile(api.CAFile)
	if err != nil || !client.Transport.(*http.Transport).TLSClientConfig.RootCAs.AppendCertsFromPEM(caCert) {
		s.logf("read the CA certificate of %s from %s: %v; starting without waiting for the API server", api.URL, api.CAFile, err)
		return ctx.Err() == nil
	}
	for !isAPIServerReady(ctx, client, api.URL+"/readyz") {
		if !sleepWithContext(ctx, apiServerPollInterval) {
			return false
		}
	}
	return ctx.Err() == nil
}

func isAPIServerReady(ctx context.Context, client *http.Client, url string) bool {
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
