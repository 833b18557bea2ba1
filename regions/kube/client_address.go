package kube

import (
	"net/url"

	"k8s.io/client-go/rest"
)

// redactedAPIServerURL returns the API server's URL for display, without user name and password.
func redactedAPIServerURL(config *rest.Config) string {
	if config == nil {
		return ""
	}
	address, err := url.Parse(config.Host)
	if err != nil {
		return ""
	}
	address.User = nil
	return address.String()
}
