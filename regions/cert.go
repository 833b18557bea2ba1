package regions

import (
	"cmp"
	"time"
)

// The values of spec.tls.mode that enable TLS.
const (
	TLSBuiltin     = "builtin"      // issued by quorate
	TLSCertManager = "cert-manager" // issued by cert-manager, in each cluster
	TLSSecret      = "secret"       // provided by the user, and mounted by the manifests
)

// The values of spec.tls.certificates. Empty means required.
const (
	CertificatesRequired = "required"
	CertificatesOptional = "optional" // replicas have certificates, but also accept connections without one
)

// CertificatesVolume is the volume that the overlay adds to the user's own manifests. It is mounted at certMountPathWithBase, because
// those manifests may already use the profile's default path.
const (
	CertificatesVolume    = "quorate-certificates"
	certMountPathWithBase = "/etc/quorate/certificates"
)

// CertificatesName returns the name of the Secret that the database pods mount, and of the ConfigMap that mirrors it without the private
// keys.
func CertificatesName(deployment string) string {
	return StateConfigMapName(deployment) + "-certificates"
}

// IssuedSecretName returns the name of the cert-manager Certificate for one certificate file, and of its Secret.
func IssuedSecretName(deployment, file string) string {
	return StateConfigMapName(deployment) + "-" + file
}

// StagingSecretName returns the name of the Secret that cert-manager writes when quorate distributes the certificates. The replicas then
// mount the Secret named by IssuedSecretName.
func StagingSecretName(deployment, file string) string {
	return IssuedSecretName(deployment, file) + "-issued"
}

// CASecretName returns the name of the Secret with the deployment's CA key, and of its namespace. No pod runs in that namespace, so no
// pod can mount the key. The name is unique, so RBAC can be limited to this Secret before the namespace exists.
func CASecretName(deployment string) string { return StateConfigMapName(deployment) + "-ca" }

// Secure reports whether the replicas and their clients use TLS certificates.
func (t *Topology) Secure() bool { return t.MountsCertificates() || t.Spec.TLS.Mode == TLSSecret }

// RequiresCertificates reports whether the replicas reject connections without a certificate.
func RequiresCertificates(t *Topology) bool {
	return t.Secure() && t.Spec.TLS.Certificates != CertificatesOptional
}

// IssuesCertificates reports whether quorate issues the replicas' certificates.
func (t *Topology) IssuesCertificates() bool { return t.Spec.TLS.Mode == TLSBuiltin }

// UsesCertManager reports whether cert-manager issues the replicas' certificates.
func (t *Topology) UsesCertManager() bool { return t.Spec.TLS.Mode == TLSCertManager }

// DistributesCertificates reports whether quorate distributes cert-manager's certificates, once all replicas trust their CA.
func DistributesCertificates(t *Topology) bool {
	return t.UsesCertManager() && t.Spec.TLS.HandOn == CertDistributionEnabled
}

// WritesCertificateSecrets reports whether quorate writes the certificate Secrets that the database pods mount.
func WritesCertificateSecrets(t *Topology) bool {
	return t.IssuesCertificates() || DistributesCertificates(t)
}

// HasExternalCertificates reports whether the mounted certificates come from cert-manager or the user.
func (t *Topology) HasExternalCertificates() bool {
	return t.UsesCertManager() || t.Spec.TLS.Mode == TLSSecret && t.Spec.Base == ""
}

// MountsCertificates reports whether the database pods mount quorate's certificate Secret, regardless of who writes it.
func (t *Topology) MountsCertificates() bool {
	return t.IssuesCertificates() || t.HasExternalCertificates()
}

// CertificatesDirectory returns the certificate directory in the database container, or "" if it is unknown.
func (t *Topology) CertificatesDirectory() string {
	if t.Spec.Base != "" && t.MountsCertificates() {
		return certMountPathWithBase
	}
	return cmp.Or(t.Spec.TLS.Directory, t.ProfileFacts().Certificates.Directory)
}

// CanIssueCertificates reports whether the profile describes the database's certificates and provides the manifests that mount them.
func (t *Topology) CanIssueCertificates() bool {
	return len(t.ProfileFacts().Certificates.Issued) > 0 && t.UsesProfileManifests()
}

// CanAddCertificatesToBase reports whether the overlay can add certificates to the user's own manifests.
func (t *Topology) CanAddCertificatesToBase() bool {
	spec := t.ProfileFacts().Certificates
	return t.Spec.Base != "" && (HasRegionExpansion(t) && spec.Optional || t.HasIdentity() && len(spec.Issued) > 0)
}

// SupportedTLSModes returns the values of tls.mode that work with the profile and the manifests.
func (t *Topology) SupportedTLSModes() []string {
	switch {
	case t.CanIssueCertificates(), t.CanAddCertificatesToBase():
		return []string{TLSBuiltin, TLSCertManager, TLSSecret, TLSDisabled}
	case t.Spec.Base != "" && t.CertificatesDirectory() != "" && (t.ProfileFacts().Topology.UserBase || t.UsesProfileDirectory()):
		return []string{TLSSecret, TLSDisabled}
	}
	return []string{TLSDisabled}
}

// CAClusters returns the clusters that store the CA key: one per region, so that the key survives a region outage.
func (t *Topology) CAClusters() []string {
	var out []string
	for _, r := range WithoutRemovedClusters(t).Spec.Regions {
		if len(r.Clusters) > 0 {
			out = append(out, r.Clusters[0].Name)
		}
	}
	return out
}

// CertificatesState is the observed state of the replicas' certificates in one cluster. It contains no private keys.
type CertificatesState struct {
	Trusted string            // the PEM bundle of CAs that the replicas trust
	Chains  map[string]string // PEM certificate chains, by file name without extension
	// Generation counts the CA rotation phases so far (see package certificates).
	Generation int
	// Provided is the current content of a Secret that cert-manager or the user provides; nil if it was not read.
	Provided *CertificatesState
	// Issuing is the reason why cert-manager has not issued a certificate yet, by file; nil if it was not read.
	Issuing map[string]string
	// Renewed is the start of validity of cert-manager's latest certificate, by file.
	Renewed map[string]time.Time
	// RenewsItself names the Certificate through which cert-manager renews the issuer's CA with a new key, if one was found.
	RenewsItself string
	// HandedOn is true if quorate copied a mounted Secret from one of cert-manager's; false if that was not read.
	HandedOn bool
	// BadKeys is the reason why a provided certificate has no matching private key, by file.
	BadKeys map[string]string
	// Unmounted is the reason why the pods do not receive the certificates; empty if they do, or if the Secret was not read.
	Unmounted string
	// IsMissing is true if the mounted Secret is known not to exist.
	IsMissing bool
	// Forbidden is true if the role may not read the mounted Secret.
	Forbidden bool
	// OfOthers is true if the certificates in the mounted Secret are known not to be issued by quorate.
	OfOthers bool
}
