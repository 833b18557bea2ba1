package kustomize

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// LoadProfile reads a built-in profile. The error for an unknown name lists the available profiles.
func LoadProfile(name string) (profiles.Profile, error) {
	return profiles.Load(name, profiles.ConnectionOptions{AdvertisedScheme: "http"})
}

// ProfileOf returns a topology's profile, with commands that use TLS if the topology does. It also fixes the listen address, so that
// rendering the topology without its additions, for comparison, uses the same address.
func ProfileOf(t *regions.Topology) (profiles.Profile, error) {
	p, err := loadProfileForTopology(t)
	p.ListenAddress = wildcardListenAddress(t)
	if t.Spec.Base != "" {
		p.ApplyUserBaseOverrides()
	}
	return p, err
}

func loadProfileForTopology(t *regions.Topology) (profiles.Profile, error) {
	opts := profiles.ConnectionOptions{AdvertisedScheme: "http"}
	if t.Secure() {
		opts = tlsConnectionOptions(t)
	}
	opts.UserBase = t.Spec.Base != ""
	p, err := loadProfile(t, opts)
	if err != nil || !t.Secure() || regions.RequiresCertificates(t) {
		return p, err
	}
	plain, err := loadProfile(t, profiles.ConnectionOptions{AdvertisedScheme: "http"})
	return p.WithPlaintext(plain), err
}

func tlsConnectionOptions(t *regions.Topology) profiles.ConnectionOptions {
	opts := profiles.ConnectionOptions{
		CertDir:          strings.TrimSuffix(t.CertificatesDirectory(), "/"),
		AdvertisedScheme: advertisedURLScheme(t),
	}
	facts := t.ProfileFacts()
	for _, issued := range facts.Certificates.Issued {
		if custom := t.Spec.TLS.Files; custom != nil && !issued.Server {
			opts.CertFiles = map[string]string{
				facts.Certificates.Trusted: custom.CA, issued.File + ".crt": custom.Cert, issued.File + ".key": custom.Key,
			}
		}
	}
	return opts
}

func loadProfile(t *regions.Topology, opts profiles.ConnectionOptions) (profiles.Profile, error) {
	switch {
	case t.ProfileSource != nil:
		return t.ProfileSource.Load(t.Spec.Profile, opts)
	case t.UsesProfileDirectory():
		return profiles.Profile{}, fmt.Errorf("directory %s was not read; parse the topology with load.ParseWithProfile", t.Spec.Profile)
	}
	return profiles.Load(t.Spec.Profile, opts)
}
