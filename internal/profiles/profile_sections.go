package profiles

import "strings"

// Topology is what the profile allows and suggests in a topology file.
type Topology struct {
	// Image is an example for spec.image, with its tag. It is empty if there is no standard image.
	Image string `yaml:"image"`
	// Replicas is the recommended number of replicas in all clusters together, which `quorate init` spreads across three or more
	// regions. Default: three in each cluster.
	Replicas int `yaml:"replicas" json:"-"`
	// Revision is the highest value of spec.profileRevision, or 0 if the profile has no revisions. RevisionSummary says what it changes.
	Revision        int    `yaml:"revision" json:"-"`
	RevisionSummary string `yaml:"revisionSummary" json:"-"`
	// MinKubernetesVersion is the oldest minor version that accepts the built-in manifests. Default: v1.29.
	MinKubernetesVersion string `yaml:"minKubernetesVersion" json:"-"`
	// NonRoot is true if the built-in manifests meet the restricted Pod Security Standard without spec.podSecurity.
	NonRoot bool `yaml:"nonRoot" json:"-"`
	// UserBase allows spec.base instead of the built-in manifests.
	UserBase bool `yaml:"userBase"`
	// DataChecks is true if the manifests can enable data corruption checks.
	DataChecks bool `yaml:"dataChecks"`
	// DataQuota is zero unless the database has a storage quota that the manifests can set.
	DataQuota DataQuota `yaml:"dataQuota" json:",omitzero"`
	// PodDefaults are the settings that the built-in manifests enable if a topology omits them. They have no effect with spec.base.
	PodDefaults []PodDefault `yaml:"podDefaults" json:"-"`
}

// PodDefault is a default that changes the pod template, and that a running deployment may lack.
type PodDefault struct {
	// Setting is membership, dataChecks or profileRevision.
	Setting string `yaml:"setting"`
	// Since is the first minor version of the database that supports the setting. Default: all versions.
	Since string `yaml:"since"`
	// Marker is a text that the pod template, as JSON, contains only with the setting.
	Marker string `yaml:"marker"`
	// Reason tells the reader of a plan why the setting is the default.
	Reason string `yaml:"reason"`
}

// DataQuota describes the data size at which a database rejects writes. Sizes are Kubernetes quantities.
type DataQuota struct {
	// Flag sets the quota, as flag=bytes.
	Flag string `yaml:"flag"`
	// Default is the database's default quota, and Suggested is the vendor's recommended maximum.
	Default   string `yaml:"default"`
	Suggested string `yaml:"suggested"`
	// At its peak, a volume holds Copies times the data, plus other files of the size Overhead.
	Copies   int64  `yaml:"copies"`
	Overhead string `yaml:"overhead"`
}

// Certificates describes the TLS files of a database's replicas and clients, which share one directory.
type Certificates struct {
	// Directory is the path in the database container.
	Directory string `yaml:"directory"`
	// Trusted is the CA bundle file.
	Trusted string        `yaml:"trusted"`
	Issued  []Certificate `yaml:"issued"`
	// Reload is the command that makes a replica reload the files. It is empty if reloading is automatic.
	Reload []string `yaml:"reload"`
	// IssuedBy is the command that users run to issue a replica's certificate, if any. It is only used in messages.
	IssuedBy string `yaml:"issuedBy" json:"-"`
	// Print is the command that prints the file whose path is appended. It is empty if the image has no such program.
	Print []string `yaml:"print"`
	// TrustedAtStart is true if a replica reads the CA bundle only at startup.
	TrustedAtStart bool `yaml:"trustedAtStart"`
	// Optional is true if replicas can have certificates without requiring them, so that a rolling update can enable or disable TLS.
	Optional bool `yaml:"optional"`
	// Required is true if the database must not run without TLS.
	Required bool `yaml:"required" json:",omitempty"`
	// ReadableBy is "group" if the database rejects a private key that every user can read. In your own manifests, the files then have
	// mode 0440 instead of 0444, and the pod needs an fsGroup. Changing it triggers a rolling restart.
	ReadableBy string `yaml:"readableBy" json:",omitempty"`
	// Port is the name of the port on which a replica presents its certificate.
	Port string `yaml:"port"`
}

// ReadableByGroup is the only value of Certificates.ReadableBy.
const ReadableByGroup = "group"

// Certificate describes one certificate and its key.
type Certificate struct {
	File         string `yaml:"file"` // the chain is File.crt, the key File.key
	User         string `yaml:"user"` // the common name, in which {zone} expands as in Names
	Organization string `yaml:"organization"`
	Server       bool   `yaml:"server"`
	Client       bool   `yaml:"client"`
	// Names are SANs in addition to the replicas' DNS names. {zone} expands to the deployment's DNS zone.
	Names []string `yaml:"names"`
}

// CommonName returns the certificate's common name in a deployment with this DNS zone.
func (c Certificate) CommonName(zone string) string {
	return strings.ReplaceAll(c.User, "{zone}", zone)
}

// CommandLine describes how to recognise and parse the container command of a database that quorate did not install. The zero value matches
// nothing.
type CommandLine struct {
	Title string `yaml:"title"` // the database's display name
	// Start is a regular expression that matches the command line.
	Start string `yaml:"start"`
	// Insecure is the flag that disables TLS. Certificates is the flag for the certificate directory.
	Insecure     string `yaml:"insecure"`
	Certificates string `yaml:"certificates"`
	// Advertised are the flags that set the advertised address, the usual one first.
	Advertised []string `yaml:"advertised"`
	// AdvertisedIn are the environment variables that set it if no flag does.
	AdvertisedIn []string `yaml:"advertisedIn"`
	// Hostname is true if the advertised address defaults to the pod's host name.
	Hostname bool `yaml:"hostname"`
	// Listens are the flags that change a port.
	Listens []string `yaml:"listens"`
	// URLs is set if the replicas advertise URLs. It maps each URL flag to the name of its required port.
	URLs map[string]string `yaml:"urls" json:"-"`
	// VariablePrefix is set if every flag has an equivalent environment variable: --a-b becomes the prefix plus A_B.
	VariablePrefix string `yaml:"variablePrefix" json:"-"`
	// ClientAddress is the environment variable that sets the client's endpoint.
	ClientAddress string `yaml:"clientAddress" json:"-"`
	// ConfigFile is the flag for a file that replaces all flags and variables.
	ConfigFile string `yaml:"configFile" json:"-"`
	// ChangesMembers is a regular expression that matches a script which adds or removes members.
	ChangesMembers string `yaml:"changesMembers" json:"-"`
	// TLS is set if each certificate and key file has its own flag.
	TLS TLSFlags `yaml:"tls" json:"-"`
	// Expansion describes how the command must change for spec.spread.
	Expansion RegionExpansion `yaml:"expansion" json:"-"`
	// Checks are the rules for the command line and the volumes of built manifests.
	Checks Checks `yaml:"checks" json:"-"`
}

// RegionExpansion describes how an adopted database's command must change to use the values from own/spread.yaml.
type RegionExpansion struct {
	// RemoveFlags are the flags to remove, each of which takes a value. Variables are the equivalent environment variables.
	RemoveFlags []string `yaml:"removeFlags"`
	Variables   []string `yaml:"variables"`
	// AddFlags are the arguments to add.
	AddFlags []string `yaml:"addFlags"`
	// UnlessSet are interdependent arguments for cross-region latency. They are only added if none of their flags is set.
	UnlessSet []string `yaml:"unlessSet"`
	// RequiredFlags are flags that must be set, because the expansion would change their defaults.
	RequiredFlags []string `yaml:"requiredFlags"`
	// LocalityFlag is the locality flag, with tiers such as region=a,zone=b that placement rules may reference.
	LocalityFlag string `yaml:"localityFlag"`
	// LocalityFileFlag is the alternative flag that names a file with those tiers.
	LocalityFileFlag string `yaml:"localityFileFlag"`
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
