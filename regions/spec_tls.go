package regions

// TLS configures the database's certificates.
type TLS struct {
	// the source of the certificates: quorate (builtin), cert-manager, or a Secret that you provide (secret); disabled turns TLS off
	Mode string `yaml:"mode,omitempty" json:"mode,omitempty"`
	// Certificates controls whether the replicas reject connections without a certificate (required) or accept them while a running
	// database migrates to TLS (optional).
	Certificates string `yaml:"certificates,omitempty" json:"certificates,omitempty"`
	// Directory is the certificate directory in the database container. It includes the client certificate for the profile's commands.
	Directory string `yaml:"directory,omitempty" json:"directory,omitempty"`
	// Files are the paths of the TLS files that the profile's commands use in the database container. Set them if your own manifests use
	// different file names.
	Files *TLSFiles `yaml:"files,omitempty" json:"files,omitempty"`
	// Services are the Service names in your own manifests through which clients connect. Their DNS names are added to the certificates.
	Services []string `yaml:"services,omitempty" json:"services,omitempty"`
	// HostNames are further DNS names or IPs for the server certificates that quorate issues, such as that of a load balancer for clients
	// outside the clusters. Adding one reissues the certificates, and restarts nothing.
	HostNames []string `yaml:"hostNames,omitempty" json:"hostNames,omitempty"`
	// Issuer is the cert-manager issuer. It must have the same name in every cluster.
	Issuer *Issuer `yaml:"issuer,omitempty" json:"issuer,omitempty"`
	// AlsoTrust contains PEM-encoded CA certificates that the replicas trust in addition to the issuers' CAs, such as the next CA during
	// a rotation.
	AlsoTrust string `yaml:"alsoTrust,omitempty" json:"alsoTrust,omitempty"`
	// HandOn makes quorate distribute a certificate from cert-manager only once all replicas trust its CA, when enabled. By default,
	// replicas receive a certificate as soon as it is issued.
	HandOn string `yaml:"handOn,omitempty" json:"handOn,omitempty"`
}

// Issuer is a reference to a cert-manager issuer.
type Issuer struct {
	Name string `yaml:"name" json:"name"` // the issuer's name
	// Kind is Issuer, ClusterIssuer, or an external kind. A first installation requires it. Prefer a dedicated Issuer, because a shared
	// ClusterIssuer admits whoever can request a certificate from it. If it is omitted, apply keeps the installed kind, but
	// render writes ClusterIssuer.
	Kind string `yaml:"kind,omitempty" json:"kind,omitempty"`
	// Group is the issuer's API group. Default: cert-manager.io.
	Group string `yaml:"group,omitempty" json:"group,omitempty"`
	// OmitsKind is set if the file has no kind. Kind is then ClusterIssuer.
	OmitsKind bool `yaml:"-" json:"-"`
}

// TLSFiles are the absolute paths of the files that a client uses to connect.
type TLSFiles struct {
	CA   string `yaml:"ca" json:"ca"`     // the CA bundle that verifies the replicas
	Cert string `yaml:"cert" json:"cert"` // the client certificate
	Key  string `yaml:"key" json:"key"`   // the client's private key
}
