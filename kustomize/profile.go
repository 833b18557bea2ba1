package kustomize

import (
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/internal/hooks"
	"quorate.dev/quorate/kustomize/profiles"
	"quorate.dev/quorate/regions"
)

// Profile has what quorate needs to know about one database, as data.
type Profile struct {
	Name string `yaml:"name"`
	// Formerly has the digests of earlier definitions that may be in saved plans. These plans can still be run.
	Formerly []string `yaml:"formerly"`
	// Model says how the database survives failures; ModelNone: not known.
	Model regions.Model `yaml:"model"`
	// Container is the name of the database's container. It is empty if the user's base names it.
	Container string `yaml:"container"`
	// Ports has the ports of the Services by name.
	Ports map[string]int `yaml:"ports"`
	// SeedPort is the port in the seed list, and {port} in hooks; 0: there are no seeds.
	SeedPort int `yaml:"seedPort"`
	// DefaultVoters has the number of voters in a group, by the failure that it should survive.
	DefaultVoters map[regions.Failure]int `yaml:"defaultVoters"`
	// Members says how the database knows its members. It is zero if the database finds them by itself.
	Members Members `yaml:"members"`
	// FixedFlags are the flags by which a replica is found, finds the others, and learns its place. Patches and components of a
	// topology may add other flags, and change any others.
	FixedFlags []string `yaml:"fixedFlags"`
	// FixedVariables are the variables of the environment that stand for such flags.
	FixedVariables []string `yaml:"fixedVariables"`
	Upgrade        Upgrade  `yaml:"upgrade"`
	Hooks          Hooks    `yaml:"hooks"`
	// Settings are settings of the database that quorate changes if nobody has set them yet.
	Settings []Setting `yaml:"settings"`
	// Client is the program in the database's container with which people work by hand; nil: none is known. No plan depends on it,
	// so it is not part of the definition that a saved plan was made with.
	Client *Client `yaml:"client" json:"-"`
	// Shadowing says how commands get by variables that others have set for the client; nil: its flags win. No plan depends on it either.
	Shadowing *Shadowing `yaml:"shadowing" json:"-"`
	// Certificates, Topology and Running are read by other packages, as profiles.Facts.
	Certificates profiles.Certificates `yaml:"certificates"`
	Topology     profiles.Topology     `yaml:"topology"`
	Running      profiles.Running      `yaml:"running"`

	manifests fs.FS    // base/ and overlay/ templates
	own       fs.FS    // the profile's own/ templates, if the manifests are the user's
	plain     *Profile // the same with commands without certificates; nil if the replicas require certificates
	anywhere  string   // the address to listen on; empty: as the rendered topology says
	// releasedDigest is the digest that commit 94c3d5b9 wrote into saved plans; empty for a newer profile.
	releasedDigest string
}

// Plain returns the profile with commands that use no certificates, for replicas that have none yet.
func (p Profile) Plain() Profile {
	if p.plain == nil {
		return p
	}
	return *p.plain
}

// BringsManifests reports whether the profile has manifests of its own. Otherwise the topology names the user's base.
func (p Profile) BringsManifests() bool {
	if p.manifests == nil {
		return false
	}
	_, err := fs.Stat(p.manifests, "base")
	return err == nil
}

// ProfileNames returns the built-in profiles, sorted.
func ProfileNames() []string { return profiles.Names() }

// LoadProfile reads a built-in profile. The error names the existing profiles.
func LoadProfile(name string) (Profile, error) {
	return loadProfile(name, hooks.ConnectionOptions{AdvertisedScheme: "http"})
}

// ProfileOf returns the profile of a topology, with commands that connect to the database as the topology requires: with
// certificates or without. The address to listen on is fixed too, so that it stays the same when the topology is rendered
// without its additions for a comparison.
func ProfileOf(t *regions.Topology) (Profile, error) {
	p, err := connectedProfile(t)
	p.anywhere = anywhere(t)
	if t.Spec.Base != "" {
		p.byOwnKeys()
	}
	return p, err
}

func connectedProfile(t *regions.Topology) (Profile, error) {
	how := hooks.ConnectionOptions{AdvertisedScheme: "http"}
	if t.Secure() {
		how = reachOf(t)
	}
	how.UserBase = t.Spec.Base != ""
	p, err := loadProfile(t.Spec.Profile, how)
	if err != nil || !t.Secure() || regions.RequiresCertificates(t) {
		return p, err
	}
	plain, err := LoadProfile(t.Spec.Profile)
	p.plain = &plain
	return p, err
}

// reachOf returns how commands reach replicas that have certificates.
func reachOf(t *regions.Topology) hooks.ConnectionOptions {
	how := hooks.ConnectionOptions{CertDir: strings.TrimSuffix(t.CertificatesDirectory(), "/"), AdvertisedScheme: scheme(t)}
	facts, _ := profiles.Of(t.Spec.Profile)
	for _, issued := range facts.Certificates.Issued {
		if own := t.Spec.TLS.Files; own != nil && !issued.Server {
			how.CertFiles = map[string]string{
				facts.Certificates.Trusted: own.CA, issued.File + ".crt": own.Cert, issued.File + ".key": own.Key,
			}
		}
	}
	return how
}

func loadProfile(name string, how hooks.ConnectionOptions) (Profile, error) {
	for _, known := range ProfileNames() {
		if known != name {
			continue
		}
		dir, err := fs.Sub(profiles.FS(), name)
		if err != nil {
			return Profile{}, fmt.Errorf("cannot open profile %s: %w", name, err)
		}
		p, err := readProfile(dir, path.Join("profiles", name), how)
		if err != nil {
			return p, err
		}
		former, err := formerDigest(dir, how)
		if former == "" {
			return p, err
		}
		p.Formerly = append(p.Formerly, former)
		p.releasedDigest, err = releasedDigest(dir, how, former)
		return p, err
	}
	return Profile{}, fmt.Errorf("unknown profile %q; built-in profiles: %s", name, strings.Join(ProfileNames(), ", "))
}

// readProfile decodes and checks dir/profile.yaml. place is the name of dir in errors.
func readProfile(dir fs.FS, place string, how hooks.ConnectionOptions) (Profile, error) {
	place = path.Join(place, "profile.yaml")
	data, err := fs.ReadFile(dir, "profile.yaml")
	if err != nil {
		return Profile{}, fmt.Errorf("cannot read %s: %w", place, err)
	}
	definition, err := hooks.Decode[profiles.Certificates, profiles.Topology, profiles.Running](data, how)
	if err != nil {
		return Profile{}, fmt.Errorf("cannot decode %s: %w", place, err)
	}
	if err := asError(multierror.Append(nil, definition.Validate()...)); err != nil {
		return Profile{}, fmt.Errorf("invalid profile %s: %w", place, err)
	}
	return Profile{
		Name: definition.Name, Formerly: definition.Formerly, Model: definition.Model, Container: definition.Container,
		Ports: definition.Ports, SeedPort: definition.SeedPort, DefaultVoters: definition.DefaultVoters, Members: definition.Members,
		FixedFlags: definition.FixedFlags, FixedVariables: definition.FixedVariables, Upgrade: definition.Upgrade,
		Hooks: definition.Hooks, Settings: definition.Settings, Client: definition.Client, Shadowing: definition.Shadowing,
		Certificates: definition.Certificates, Topology: definition.Topology, Running: definition.Running, manifests: dir,
	}, nil
}
