package profiles

// TLSFlags are the settings that locate an adopted database's certificates. A name without dashes is an environment variable.
type TLSFlags struct {
	// Client lists the settings that may name client certificate files, the most likely first.
	Client []CertFileFlags `yaml:"client"`
	// Listeners has the files of each port, by port name.
	Listeners map[string]CertFileFlags `yaml:"listeners"`
	// Others are the remaining TLS flags that own/spread.yaml sets or would conflict with.
	Others []string `yaml:"others"`
	// PeerAuth describes how a replica authenticates its peers.
	PeerAuth PeerAuthFlags `yaml:"peerAuth"`
	// Since is the first version that supports all TLS variables in own/spread.yaml.
	Since string `yaml:"since"`
	// Probes is advice on probing a replica that requires client certificates.
	Probes string `yaml:"probes"`
}

// CertFileFlags are the settings for a CA bundle, a certificate and its key.
type CertFileFlags struct {
	CA   string `yaml:"ca"`
	Cert string `yaml:"cert"`
	Key  string `yaml:"key"`
}

// PeerAuthFlags are the flags that control how a replica verifies the certificate of a connecting peer.
type PeerAuthFlags struct {
	// Port is the name of the peer port.
	Port string `yaml:"port"`
	// Auto is the flag with which replicas generate self-signed peer certificates and accept any.
	Auto string `yaml:"auto"`
	// Cert is the flag for a separate peer client certificate.
	Cert string `yaml:"cert"`
	// AnyAddress are the flags that disable the check that a SAN resolves to the peer's address.
	AnyAddress []string `yaml:"anyAddress"`
	// Users and Names are the flags that list the allowed common names and host names.
	Users string `yaml:"users"`
	Names string `yaml:"names"`
}
