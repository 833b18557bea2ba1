package kube

import (
	"testing"

	"k8s.io/client-go/rest"
)

func TestAPIServerURLOmitsPassword(t *testing.T) {
	t.Parallel()
	for host, want := range map[string]string{
		"https://10.0.0.1:6443":                   "https://10.0.0.1:6443",
		"https://me:secret@rancher.example/k8s/c": "https://rancher.example/k8s/c",
		"https://me:sec%ret@rancher.example":      "",
	} {
		if got := redactedAPIServerURL(&rest.Config{Host: host}); got != want {
			t.Errorf("%s is shown as %q", host, got)
		}
	}
}
