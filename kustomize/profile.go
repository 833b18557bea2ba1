package kustomize

import (
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// Profile describes one database to quorate, as data.
type Profile struct {
	Name string `yaml:"name"`
	// Formerly lists the digests of earlier definitions whose saved plans can still be applied.
	Formerly []string `yaml:"compatibleDigests"`
	// Model is the database's quorum model, or ModelNone if unknown.
	Model regions.Model `yaml:"model"`
	// Container is the name of the database container. It is empty if the user base defines it.
	Container string `yaml:"container"`
	// Ports are the Service ports by name.
	Ports map[string]int `yaml:"ports"`
	// SeedPort is the port in the seed list and {port} in hooks. It is 0 if there are no seeds.
	SeedPort int `yaml:"seedPort"`
	// DefaultVoters is the number of voters per group, by the failure to tolerate.
	DefaultVoters map[regions.Failure]int `yaml:"defaultVoters"`
	// Members describes membership changes. It is zero if the database discovers its members.
	Members profiles.Members `yaml:"members"`
	// FixedFlags are the identity, discovery and locality flags, which patches and components must not change.
	FixedFlags []string `yaml:"fixedFlags"`
	// FixedVariables are the environment variables that are equivalent to such flags.
	FixedVariables []string         `yaml:"fixedVariables"`
	Upgrade        profiles.Upgrade `yaml:"upgrade"`
	Hooks          profiles.Hooks   `yaml:"hooks"`
	// Settings are the database settings that quorate sets if they are unset.
	Settings []profiles.Setting `yaml:"settings"`
	// Client is the database's command-line client, if known. It is not part of the profile's digest.
	Client *profiles.Client `yaml:"client" json:"-"`
	// Shadowing handles environment variables that conflict with the client's flags. It is nil if flags take precedence, and is not part
	// of the digest.
	Shadowing *profiles.EnvFlagConflict `yaml:"envFlagConflict" json:"-"`
	// Snapshots has the commands that back up and restore the database. It is nil if there are none, and is not part of the digest.
	Snapshots *profiles.Snapshots `yaml:"snapshots" json:"-"`
	// Sidecars are the further containers that hold part of the database's state.
	Sidecars []profiles.Sidecar `yaml:"sidecars" json:",omitempty"`
	// GeneratedSecrets are the keys of the Secret whose random values all clusters share.
	GeneratedSecrets []string `yaml:"generatedSecrets" json:",omitempty"`
	// Configuration reconciles spec.parameters and spec.clientAuthentication. It is nil if the profile supports neither.
	Configuration *profiles.Configuration `yaml:"configuration" json:",omitempty"`
	// Archive backs up to and restores from the repository of spec.archive. It is nil if the profile has none.
	Archive *profiles.Archive `yaml:"archive" json:",omitempty"`
	// Import is the command of `quorate import`. It may be nil, and is not part of the digest.
	Import *profiles.Import `yaml:"import" json:"-"`
	// Scripts describes the ConfigMap with the files that the commands run. It may be nil, and is not part of the digest.
	Scripts *profiles.Scripts `yaml:"scripts" json:"-"`
	// Endpoints describes the proxies of spec.endpoints. It may be nil, and is not part of the digest.
	Endpoints *profiles.Endpoints `yaml:"endpoints" json:"-"`
	// Certificates, Topology and Running are read by other packages, as profiles.Facts.
	Certificates profiles.Certificates `yaml:"certificates"`
	Topology     profiles.Topology     `yaml:"topology"`
	Running      profiles.CommandLine  `yaml:"commandLine"`

	manifests         fs.FS    // base/ and overlay/ templates
	userBaseTemplates fs.FS    // own/ templates, set only with a user base
	withoutTLS        *Profile // set only if certificates are optional
	listenAddress     string   // if empty, derived from the rendered topology
	// legacyDigest is the digest that commit 94c3d5b9 wrote into saved plans. It is empty for a newer profile.
	legacyDigest string
	// sourceDigest covers every value of a profile from a directory. It is empty for a built-in profile.
	sourceDigest string
}

// WithoutTLS returns the profile with plaintext commands, for replicas that have no certificates yet.
func (p Profile) WithoutTLS() Profile {
	if p.withoutTLS == nil {
		return p
	}
	return *p.withoutTLS
}

// Edited returns a copy of the profile that edit has changed, with and without TLS. edit may replace fields, but must not modify the
// values that they refer to.
func (p Profile) Edited(edit func(*Profile)) Profile {
	if edit(&p); p.withoutTLS != nil {
		p.withoutTLS = new(p.withoutTLS.Edited(edit))
	}
	return p
}

// HasBuiltinManifests reports whether the profile includes a base. Otherwise the topology must set spec.base.
func (p Profile) HasBuiltinManifests() bool {
	if p.manifests == nil {
		return false
	}
	_, err := fs.Stat(p.manifests, "base")
	return err == nil
}

// ProfileNames returns the built-in profiles, sorted.
func ProfileNames() []string { return profiles.Names() }

// LoadProfile reads a built-in profile. The error for an unknown name lists the available profiles.
func LoadProfile(name string) (Profile, error) {
	return loadBuiltinProfile(name, profiles.ConnectionOptions{AdvertisedScheme: "http"})
}

// ProfileOf returns a topology's profile, with commands that use TLS if the topology does. It also fixes the listen address, so that
// rendering the topology without its additions, for comparison, uses the same address.
func ProfileOf(t *regions.Topology) (Profile, error) {
	p, err := loadProfileForTopology(t)
	p.listenAddress = wildcardListenAddress(t)
	if t.Spec.Base != "" {
		p.applyUserBaseOverrides()
	}
	return p, err
}

func loadProfileForTopology(t *regions.Topology) (Profile, error) {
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
	p.withoutTLS = &plain
	return p, err
}

func tlsConnectionOptions(t *regions.Topology) profiles.ConnectionOptions {
	opts := profiles.ConnectionOptions{CertDir: strings.TrimSuffix(t.CertificatesDirectory(), "/"), AdvertisedScheme: advertisedURLScheme(t)}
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

func loadProfile(t *regions.Topology, opts profiles.ConnectionOptions) (Profile, error) {
	switch source := t.ProfileSource; {
	case source != nil:
		p, err := decodeProfile(source.Definition, nil, path.Join(t.Spec.Profile, profiles.FileName), opts)
		p.sourceDigest, p.legacyDigest = source.Digest, source.LiteralDigest
		return p, err
	case t.UsesProfileDirectory():
		return Profile{}, fmt.Errorf("directory %s was not read; parse the topology with regions.ParseWithProfile", t.Spec.Profile)
	}
	return loadBuiltinProfile(t.Spec.Profile, opts)
}

func loadBuiltinProfile(name string, opts profiles.ConnectionOptions) (Profile, error) {
	for _, known := range ProfileNames() {
		if known != name {
			continue
		}
		dir, err := fs.Sub(profiles.FS(), name)
		if err != nil {
			return Profile{}, fmt.Errorf("cannot open profile %s: %w", name, err)
		}
		p, err := readProfile(dir, path.Join("profiles", name), opts)
		if err != nil {
			return p, err
		}
		v1Digest, err := legacyDigestV1(dir, opts)
		if v1Digest == "" {
			return p, err
		}
		p.Formerly = append(p.Formerly, v1Digest)
		p.legacyDigest, err = legacyDigestV2(dir, opts, v1Digest)
		return p, err
	}
	return Profile{}, fmt.Errorf("unknown profile %q; built-in profiles: %s", name, strings.Join(ProfileNames(), ", "))
}

// readProfile decodes and validates the profile.yaml of a built-in profile. location is the name of dir in errors.
func readProfile(dir fs.FS, location string, opts profiles.ConnectionOptions) (Profile, error) {
	location = path.Join(location, "profile.yaml")
	data, err := fs.ReadFile(dir, "profile.yaml")
	if err != nil {
		return Profile{}, fmt.Errorf("cannot read %s: %w", location, err)
	}
	return decodeProfile(data, dir, location, opts)
}

// decodeProfile decodes and validates the content of a profile.yaml. dir has the manifests of a built-in profile, and is nil for any other.
// location is the file's name in errors.
func decodeProfile(data []byte, dir fs.FS, location string, opts profiles.ConnectionOptions) (Profile, error) {
	decode := profiles.Decode
	if dir != nil {
		decode = profiles.DecodeBuiltin
	}
	definition, err := decode(data, opts)
	if err != nil {
		return Profile{}, fmt.Errorf("cannot decode %s: %w", location, err)
	}
	if err := asError(multierror.Append(nil, definition.Validate()...)); err != nil {
		return Profile{}, fmt.Errorf("invalid profile %s: %w", location, err)
	}
	return Profile{
		Name: definition.Name, Formerly: definition.Formerly, Model: definition.Model, Container: definition.Container,
		Ports: definition.Ports, SeedPort: definition.SeedPort, DefaultVoters: definition.DefaultVoters, Members: definition.Members,
		FixedFlags: definition.FixedFlags, FixedVariables: definition.FixedVariables, Upgrade: definition.Upgrade,
		Hooks: definition.Hooks, Settings: definition.Settings, Client: definition.Client, Shadowing: definition.Shadowing,
		Certificates: definition.Certificates, Topology: definition.Topology, Running: definition.Running, manifests: dir,
		Snapshots: definition.Snapshots, Sidecars: definition.Sidecars, GeneratedSecrets: definition.GeneratedSecrets,
		Configuration: definition.Configuration, Archive: definition.Archive, Scripts: definition.Scripts, Endpoints: definition.Endpoints,
		Import: definition.Import,
	}, nil
}
