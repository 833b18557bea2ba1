package profiles

import (
	"io/fs"

	"quorate.dev/quorate/internal/survival"
)

// Generic is the built-in profile for a database that quorate has no commands for. Use the name only to select that profile. To decide
// what a topology supports, use its Profile, because one from a directory can have any name.
const Generic = "generic"

// Profile is a decoded profile.yaml, which describes one database. A field with the tag json:"-" is not part of its Digest.
type Profile struct {
	APIVersion string `yaml:"apiVersion" json:"-"`
	Kind       string `yaml:"kind" json:"-"`
	Name       string `yaml:"name"`
	// CompatibleDigests lists the digests of earlier definitions whose saved plans can still be applied.
	CompatibleDigests []string `yaml:"compatibleDigests"`
	// Model is the database's quorum model. With "none", the topology must specify it.
	Model survival.Model `yaml:"model"`
	// SingleGroup declares that all data is in one quorum group, so that several replicas may restart together.
	SingleGroup bool `yaml:"singleGroup" json:"-"`
	// Container is the name of the database container. It is empty if the user base defines it.
	Container string `yaml:"container"`
	// Ports are the Service ports by name.
	Ports map[string]int `yaml:"ports"`
	// SeedPort is the port in the seed list and {port} in hooks. It is 0 if there are no seeds.
	SeedPort int `yaml:"seedPort"`
	// DefaultVoters is the number of voters per group, by the failure to tolerate.
	DefaultVoters map[survival.Failure]int `yaml:"defaultVoters"`
	// Members describes membership changes. It is empty if the database discovers its members.
	Members Members `yaml:"members"`
	// FixedFlags are the identity, discovery and locality flags, which patches and components must not change.
	FixedFlags []string `yaml:"fixedFlags"`
	// FixedVariables are the environment variables that are equivalent to such flags.
	FixedVariables []string `yaml:"fixedVariables"`
	Upgrade        Upgrade  `yaml:"upgrade"`
	Hooks          Hooks    `yaml:"hooks"`
	// Settings are the database settings that quorate sets if they are unset.
	Settings []Setting `yaml:"settings"`
	// Client is the database's command-line client.
	Client *Client `yaml:"client" json:"-"`
	// EnvFlagConflict handles environment variables that conflict with the client's flags. Omit it if flags take precedence.
	EnvFlagConflict *EnvFlagConflict `yaml:"envFlagConflict" json:"-"`
	// Snapshots has the commands that back up and restore the database.
	Snapshots *Snapshots `yaml:"snapshots" json:"-"`
	// DataPaths lists, by container name, the absolute paths that must be on a PVC. A full-restart drill requires them.
	DataPaths map[string][]string `yaml:"dataPaths" json:"-"`
	// Layout restricts the topology's regions and replica counts.
	Layout Layout `yaml:"layout" json:"-"`
	// MemberName limits the names by which the database knows its members.
	MemberName MemberName `yaml:"memberName" json:"-"`
	// Images are rules that warn about a spec.image with which the built-in manifests probably cannot start.
	Images []ValueRule `yaml:"images" json:"-"`
	// Sidecars are the further containers that hold part of the database's state.
	Sidecars []Sidecar `yaml:"sidecars"`
	// GeneratedSecrets are environment variables of the database container. Each gets a random value that is the same in all clusters.
	GeneratedSecrets []string `yaml:"generatedSecrets"`
	// Configuration reconciles spec.parameters and spec.clientAuthentication.
	Configuration *Configuration `yaml:"configuration"`
	// Archive backs up to and restores from the repository of spec.archive.
	Archive *Archive `yaml:"archive"`
	// Import copies a database from a running server, for `quorate import`.
	Import *Import `yaml:"import" json:"-"`
	// Scripts describes the ConfigMap with the files that the commands run.
	Scripts *Scripts `yaml:"scripts" json:"-"`
	// Endpoints describes the proxies of spec.endpoints.
	Endpoints *Endpoints `yaml:"endpoints" json:"-"`
	// Identity describes the replica IDs and the peer list that the database needs from spec.identity.
	Identity     Identity     `yaml:"identity" json:"-"`
	Certificates Certificates `yaml:"certificates"`
	Topology     Topology     `yaml:"topology"`
	CommandLine  CommandLine  `yaml:"commandLine"`

	// ListenAddress is the wildcard address for the templates. If it is empty, the renderer derives it from the topology.
	ListenAddress string `yaml:"-"`

	templates, userBaseTemplates  fs.FS // nil for a profile from a directory
	hasManifests, hasReadReplicas bool
	withoutTLS                    *Profile // set only if certificates are optional
	// legacyDigest is the digest that an earlier version wrote into saved plans for the same definition.
	legacyDigest string
	// sourceDigest covers every value of a profile from a directory. It is empty for a built-in profile.
	sourceDigest string
}

// Templates returns the directory of a built-in profile, or nil.
func (p Profile) Templates() fs.FS { return p.templates }

// UserBaseTemplates returns the directory that Templates returned before WithGenericTemplates.
func (p Profile) UserBaseTemplates() fs.FS { return p.userBaseTemplates }

// WithGenericTemplates returns the profile with the overlays of a user base. It keeps the commands, ports and quorum model.
func (p Profile) WithGenericTemplates() Profile {
	generic, _ := Of(Generic)
	p.userBaseTemplates, p.templates, p.hasManifests = p.templates, generic.templates, false
	return p
}

// HasBuiltinManifests reports whether the profile includes a base. Otherwise the topology must set spec.base.
func (p Profile) HasBuiltinManifests() bool { return p.hasManifests }

// HasReadReplicas reports whether the built-in manifests include read replicas.
func (p Profile) HasReadReplicas() bool { return p.hasReadReplicas }

// IsDNSZoneOptional reports whether the profile has neither manifests nor a health check, and so needs no DNS names for the replicas.
func (p Profile) IsDNSZoneOptional() bool {
	return p.Name != "" && !p.hasManifests && p.Hooks.HealthCheck == nil
}

// SupportsTLS reports whether the profile says where the database's certificates are, or which ones to issue.
func (p Profile) SupportsTLS() bool {
	return p.Certificates.Directory != "" || len(p.Certificates.Issued) > 0
}

// SystemVoters returns the default number of voters of the system ranges, or 0.
func (p Profile) SystemVoters() int {
	if p.Hooks.Placement == nil {
		return 0
	}
	return p.Hooks.Placement.Internal
}

// WithPlaintext returns the profile with the commands of plain for WithoutTLS.
func (p Profile) WithPlaintext(plain Profile) Profile {
	p.withoutTLS = &plain
	return p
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

// ApplyUserBaseOverrides switches to the health table keys and the quota advice that apply to a user base.
func (p *Profile) ApplyUserBaseOverrides() {
	if p.withoutTLS != nil {
		p.withoutTLS.ApplyUserBaseOverrides()
	}
	if space := p.Hooks.Quota; space != nil && space.Advice.BaseField != "" {
		space.Advice.Field = space.Advice.BaseField
	}
	if p.Hooks.HealthCheck == nil {
		return
	}
	for i, t := range p.Hooks.HealthCheck.Tables {
		if override := t.UserBaseKey; override != nil {
			t.Key, t.KeyValue, t.KeyAfter = override.Key, override.KeyValue, override.KeyAfter
			p.Hooks.HealthCheck.Tables[i] = t
		}
	}
}
