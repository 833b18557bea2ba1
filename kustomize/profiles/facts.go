package profiles

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"sync"

	"quorate.dev/quorate/internal/hooks"
)

// Default is the profile of a topology that names none.
const Default = "cockroachdb"

// Facts are what other packages than the renderer need to know about a database: how it survives failures, what a topology may
// say about it, and how to recognise it where it runs already. Each fact is only in profile.yaml.
type Facts struct {
	Name string `yaml:"name"`
	// Model says how the database survives failures, in the words of survive.model; none: the topology has to say it.
	Model string `yaml:"model"`
	// DefaultVoters has the number of voters in a group, by the failure that it should survive: node, zone, region.
	DefaultVoters map[string]int `yaml:"defaultVoters"`
	// Container is the name of the database's container in the profile's own manifests.
	Container string `yaml:"container"`
	// FixedFlags are the flags in those manifests that patches may not change.
	FixedFlags []string `yaml:"fixedFlags"`
	// Ports has the database's ports by name.
	Ports map[string]int `yaml:"ports"`
	// SeedPort is the port at which the replicas know one another.
	SeedPort int `yaml:"seedPort"`
	Members  struct {
		// ListedIn is set if each member gets the list of all members at its first start.
		ListedIn string `yaml:"listedIn"`
	} `yaml:"members"`
	Upgrade struct {
		// Finalization is set if an upgrade of the database can be taken back until it is finalized.
		Finalization *struct{} `yaml:"finalization"`
	} `yaml:"upgrade"`
	Hooks struct {
		// Backup is set if the database can tell when its latest backup ended.
		Backup *struct{} `yaml:"backup"`
	} `yaml:"hooks"`
	// Certificates are those that the replicas need. It is zero if quorate knows of none.
	Certificates Certificates `yaml:"certificates"`
	Topology     Topology     `yaml:"topology"`
	Running      Running      `yaml:"running"`
	// BringsManifests reports whether the profile has a base of its own.
	BringsManifests bool `yaml:"-"`
}

// Topology is what the profile allows and suggests in a topology file.
type Topology struct {
	// Image is an example for spec.image, with its tag. It is empty if no image is the usual one.
	Image string `yaml:"image"`
	// OwnBase allows spec.base instead of the profile's manifests.
	OwnBase bool `yaml:"ownBase"`
	// DataChecks: the manifests can make the replicas compare their data.
	DataChecks bool `yaml:"dataChecks"`
	// DataQuota is zero unless the database limits the size of its data, and the manifests can set that limit.
	DataQuota DataQuota `yaml:"dataQuota" json:",omitzero"`
}

// DataQuota is what is known of the size at which a database stops taking writes. Sizes are Kubernetes quantities.
type DataQuota struct {
	// Flag sets it, with a number of bytes after an equals sign.
	Flag string `yaml:"flag"`
	// Default is the database's own limit, and Suggested the highest one that its vendor suggests.
	Default   string `yaml:"default"`
	Suggested string `yaml:"suggested"`
	// At times a volume holds that many Copies of the data, and Beside them other files of that size.
	Copies int64  `yaml:"copies"`
	Beside string `yaml:"beside"`
}

// Certificates are the files by which the replicas of a database and its clients recognise one another. They are all in one directory.
type Certificates struct {
	// Directory is their directory in the database's container.
	Directory string `yaml:"directory"`
	// Trusted is the file with the certificates of all trusted authorities.
	Trusted string        `yaml:"trusted"`
	Issued  []Certificate `yaml:"issued"`
	// Reload makes a running replica read its files again. It is empty if the replica does so by itself.
	Reload []string `yaml:"reload"`
	// IssuedBy is the command with which people issue the certificate of a replica, for messages; empty: there is none.
	IssuedBy string `yaml:"issuedBy" json:"-"`
	// Print makes the container print the file whose name follows. It is empty if its image has no program for that.
	Print []string `yaml:"print"`
	// TrustedAtStart: a replica reads the trusted authorities only when it starts.
	TrustedAtStart bool `yaml:"trustedAtStart"`
	// Optional: running replicas can move to certificates and back one at a time, because replicas can have certificates
	// without requiring them.
	Optional bool `yaml:"optional"`
	// Port is the name of the port at which a replica shows its certificate.
	Port string `yaml:"port"`
}

// Certificate is one of the files, with its key.
type Certificate struct {
	File         string `yaml:"file"` // the chain is File.crt, the key File.key
	User         string `yaml:"user"` // the common name
	Organization string `yaml:"organization"`
	Server       bool   `yaml:"server"`
	Client       bool   `yaml:"client"`
	// Names are needed in addition to those under which the replicas are reached. {zone} stands for the deployment's zone.
	Names []string `yaml:"names"`
}

// Running says how to recognise and read a database that others installed, from the command line of its container. The zero
// value recognises nothing.
type Running struct {
	Title string `yaml:"title"` // the database's name for people
	// Start is a regular expression that matches the command line.
	Start string `yaml:"start"`
	// Insecure is the flag that turns certificates off. Certificates is the flag with their directory.
	Insecure     string `yaml:"insecure"`
	Certificates string `yaml:"certificates"`
	// Advertised are the flags with the name that the other replicas use, the usual one first.
	Advertised []string `yaml:"advertised"`
	// AdvertisedIn are the variables of the container that say the same if no flag does.
	AdvertisedIn []string `yaml:"advertisedIn"`
	// Hostname: if nothing else says it, the others use the host name, which is that of the pod.
	Hostname bool `yaml:"hostname"`
	// Listens are the flags that change a port.
	Listens []string `yaml:"listens"`
	// URLs is set if the replicas know one another by URLs. It has the flags with URLs, and the name of the port that each must have.
	URLs map[string]string `yaml:"urls" json:"-"`
	// VariablePrefix is set if every flag can be given as a variable instead: --a-b as the prefix and A_B.
	VariablePrefix string `yaml:"variablePrefix" json:"-"`
	// ClientAddress is the variable that tells the profile's client which replica to ask.
	ClientAddress string `yaml:"clientAddress" json:"-"`
	// ConfigFile is the flag with a file that takes the place of all flags and variables.
	ConfigFile string `yaml:"configFile" json:"-"`
	// ChangesMembers is a regular expression that matches a script which adds or removes members.
	ChangesMembers string `yaml:"changesMembers" json:"-"`
	// TLS is set if every file with a certificate or a key has a flag of its own.
	TLS TLSFlags `yaml:"tls" json:"-"`
	// Spread says how that command has to change for spec.spread.
	Spread Spread `yaml:"spread" json:"-"`
	// Checks are the rules for the command line and the volumes of built manifests.
	Checks Checks `yaml:"checks" json:"-"`
}

// Spread is how the command of a database that others installed has to change, so that it follows own/spread.yaml.
type Spread struct {
	// Without are the flags that it must not have, each of which takes a value. Variables are those of the container that say the same.
	Without   []string `yaml:"without"`
	Variables []string `yaml:"variables"`
	// With are the arguments that it needs instead.
	With []string `yaml:"with"`
	// UnlessSet are arguments that suit a wide network, and one another. They are added if the manifests set none of their flags.
	UnlessSet []string `yaml:"unlessSet"`
	// Needs are flags that must be set, because their defaults depend on what changes.
	Needs []string `yaml:"needs"`
	// Place is the flag with the tiers of a replica's place, such as region=a,zone=b, to which rules in the database may refer.
	Place string `yaml:"place"`
	// PlaceFile is the alternative flag that names a file with those tiers.
	PlaceFile string `yaml:"placeFile"`
	// Rotator recognises CronJobs that must not run once the database spans clusters.
	Rotator CertificateRotator `yaml:"rotator"`
}

// CertificateRotator describes a CronJob that reissues the certificates of one cluster and restarts its pods. The zero value matches none.
type CertificateRotator struct {
	// Command is a regular expression that matches the command and arguments of its container, joined by spaces.
	Command string `yaml:"command"`
	// StatefulSetEnv is the environment variable of that container with the name of the StatefulSet.
	StatefulSetEnv string `yaml:"statefulSetEnv"`
}

// Names returns the names of the built-in profiles, sorted, without reading the profiles.
func Names() []string {
	entries, err := fs.ReadDir(files, ".")
	if err != nil {
		return nil // the tree is embedded, so there is always a root
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names
}

// Of returns the facts of a built-in profile, or false if there is none of this name.
func Of(name string) (Facts, bool) {
	i := slices.IndexFunc(all(), func(f Facts) bool { return f.Name == name })
	if i < 0 {
		return Facts{}, false
	}
	return all()[i], true
}

// All returns the facts of all built-in profiles, by name.
func All() []Facts { return slices.Clone(all()) }

// all reads the profiles when they are needed for the first time: most commands never need them.
//
//nolint:gochecknoglobals // what is embedded never changes
var all = sync.OnceValue(func() []Facts {
	var out []Facts
	for _, name := range Names() {
		f, err := read(name)
		if err != nil {
			panic(fmt.Sprintf("embedded profile %s: %v", name, err)) // the tests read them all
		}
		out = append(out, f)
	}
	return out
})

func read(name string) (Facts, error) {
	data, err := fs.ReadFile(files, path.Join(name, "profile.yaml"))
	if err != nil {
		return Facts{}, err
	}
	d, err := hooks.Decode[Certificates, Topology, Running](data, hooks.ConnectionOptions{}) // no fact depends on the connection
	if err != nil {
		return Facts{}, err
	}
	f := Facts{
		Name: d.Name, Model: string(d.Model), Container: d.Container, FixedFlags: d.FixedFlags, Ports: d.Ports, SeedPort: d.SeedPort,
		Certificates: d.Certificates, Topology: d.Topology, Running: d.Running,
	}
	if d.DefaultVoters != nil {
		f.DefaultVoters = map[string]int{}
	}
	for failure, voters := range d.DefaultVoters {
		f.DefaultVoters[string(failure)] = voters
	}
	f.Members.ListedIn = d.Members.ListedIn
	if d.Upgrade.Finalization != nil {
		f.Upgrade.Finalization = &struct{}{}
	}
	if d.Hooks.Backup != nil {
		f.Hooks.Backup = &struct{}{}
	}
	_, err = fs.Stat(files, path.Join(name, "base"))
	f.BringsManifests = err == nil
	return f, nil
}
