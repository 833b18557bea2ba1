package regions

// TLS is where the database's certificates come from.
type TLS struct {
	// who issues the certificates: quorate itself (builtin), cert-manager, or you, who fill a Secret; disabled: there are none
	Mode string `yaml:"mode,omitempty" json:"mode,omitempty"`
	// Certificates says whether the replicas refuse connections without a certificate: required, or optional while a running
	// database moves to certificates.
	Certificates string `yaml:"certificates,omitempty" json:"certificates,omitempty"`
	// Directory is where the database's container finds its certificates, including the one of the user for the profile's commands.
	Directory string `yaml:"directory,omitempty" json:"directory,omitempty"`
	// Files are the files of the profile's commands in the database's container, if your own manifests have other names for them.
	Files *TLSFiles `yaml:"files,omitempty" json:"files,omitempty"`
	// Services are the Services of your own manifests by which clients reach the replicas. The certificates are valid for their names too.
	Services []string `yaml:"services,omitempty" json:"services,omitempty"`
	// Issuer is the issuer that cert-manager uses; it has the same name in every cluster.
	Issuer *Issuer `yaml:"issuer,omitempty" json:"issuer,omitempty"`
	// AlsoTrust are certificates of authorities, as PEM, that the replicas trust in addition to those of the issuers, such as
	// the one of an authority that is to follow.
	AlsoTrust string `yaml:"alsoTrust,omitempty" json:"alsoTrust,omitempty"`
	// HandOn: with enabled, quorate gives the replicas a certificate from cert-manager only once all of them trust its
	// authority. By default they get it as soon as it is issued.
	HandOn string `yaml:"handOn,omitempty" json:"handOn,omitempty"`
}

// Issuer is an issuer of cert-manager.
type Issuer struct {
	Name string `yaml:"name" json:"name"`                     // the issuer's name
	Kind string `yaml:"kind,omitempty" json:"kind,omitempty"` // Issuer, ClusterIssuer, or a kind of another group
	// Group is the API group of the kind; default: cert-manager's own.
	Group string `yaml:"group,omitempty" json:"group,omitempty"`
}

// TLSFiles are the files with which a client connects, as absolute paths.
type TLSFiles struct {
	CA   string `yaml:"ca" json:"ca"`     // the authorities by which it recognises the replicas
	Cert string `yaml:"cert" json:"cert"` // its certificate
	Key  string `yaml:"key" json:"key"`   // its key
}
