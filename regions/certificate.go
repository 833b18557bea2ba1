package regions

import (
	"cmp"
	"time"
)

// Where the certificates of a database come from.
const (
	TLSBuiltin     = "builtin"      // quorate issues them
	TLSCertManager = "cert-manager" // cert-manager does, in each cluster
	TLSSecret      = "secret"       // others do, and the manifests mount them
)

// What spec.tls.certificates may say; empty: required.
const (
	CertificatesRequired = "required"
	CertificatesOptional = "optional" // replicas have them, but also talk to others without any
)

// CertificatesVolume is the volume that the overlay adds to manifests of the user's own, and besideOwn is where it is mounted: such
// manifests may have something else at the profile's usual place.
const (
	CertificatesVolume = "quorate-certificates"
	besideOwn          = "/etc/quorate/certificates"
)

// CertificatesName returns the name of the Secret that the replicas' pods mount, and of the ConfigMap with the same content
// except the keys.
func CertificatesName(deployment string) string { return RecordName(deployment) + "-certificates" }

// IssuedName returns the name of a cert-manager Certificate and of the Secret that it fills, for a file that the replicas read.
func IssuedName(deployment, file string) string { return RecordName(deployment) + "-" + file }

// FilledName returns the name of the Secret that cert-manager fills if quorate hands the certificates on. The replicas then
// mount the Secret named by IssuedName.
func FilledName(deployment, file string) string { return IssuedName(deployment, file) + "-issued" }

// CAName returns the name of the Secret with the key of a deployment's certificate authority, and of the namespace that
// contains it: no pod runs there, and no pod in another namespace can mount it. The name is unique, so that rights can be
// limited to this Secret before the namespace exists.
func CAName(deployment string) string { return RecordName(deployment) + "-ca" }

// Secure reports whether the replicas and their clients recognise one another by certificates.
func (t *Topology) Secure() bool { return t.MountsCertificates() || t.Spec.TLS.Mode == TLSSecret }

// RequiresCertificates reports whether the replicas refuse connections without a certificate.
func RequiresCertificates(t *Topology) bool {
	return t.Secure() && t.Spec.TLS.Certificates != CertificatesOptional
}

// IssuesCertificates reports whether quorate issues the certificates of the replicas.
func (t *Topology) IssuesCertificates() bool { return t.Spec.TLS.Mode == TLSBuiltin }

// AsksCertManager reports whether cert-manager issues the certificates of the replicas.
func (t *Topology) AsksCertManager() bool { return t.Spec.TLS.Mode == TLSCertManager }

// HandsOn reports whether quorate gives the replicas what cert-manager issued, once all of them trust the new authority.
func HandsOn(t *Topology) bool { return t.AsksCertManager() && t.Spec.TLS.HandOn == HandOnEnabled }

// GivesCertificates reports whether quorate fills the Secrets with certificates that the replicas' pods mount.
func GivesCertificates(t *Topology) bool { return t.IssuesCertificates() || HandsOn(t) }

// BringsCertificates reports whether others than quorate fill the Secrets that the replicas' pods mount.
func (t *Topology) BringsCertificates() bool {
	return t.AsksCertManager() || t.Spec.TLS.Mode == TLSSecret && t.Spec.Base == ""
}

// MountsCertificates reports whether the replicas' pods mount the Secret that quorate knows, whoever fills it.
func (t *Topology) MountsCertificates() bool { return t.IssuesCertificates() || t.BringsCertificates() }

// CertificatesDirectory returns the directory of the certificates in the database's container. It is empty if that is not known.
func (t *Topology) CertificatesDirectory() string {
	if t.Spec.Base != "" && t.MountsCertificates() {
		return besideOwn
	}
	return cmp.Or(t.Spec.TLS.Directory, t.database().Certificates.Directory)
}

// canIssueCertificates reports whether quorate could issue the certificates for the topology's database: it knows their names
// and files, and the manifests that mount them are its own.
func (t *Topology) canIssueCertificates() bool {
	return len(t.database().Certificates.Issued) > 0 && t.Spec.Base == ""
}

// canAddCertificatesToBase reports whether the overlay can add certificates to the user's own manifests.
func (t *Topology) canAddCertificatesToBase() bool {
	return t.Spec.Base != "" && Spreads(t) && t.database().Certificates.Optional
}

// securityBuilt returns the values that spec.tls.mode may have in this topology.
func (t *Topology) securityBuilt() []string {
	switch {
	case t.canIssueCertificates(), t.canAddCertificatesToBase():
		return []string{TLSBuiltin, TLSCertManager, TLSSecret, tlsDisabled}
	case t.Spec.Base != "" && t.database().Topology.OwnBase:
		return []string{TLSSecret, tlsDisabled}
	}
	return []string{tlsDisabled}
}

// CAClusters returns the clusters that keep the key of the certificate authority: one in each region, so that the loss of a
// region does not lose the key.
func (t *Topology) CAClusters() []string {
	var out []string
	for _, r := range Staying(t).Spec.Regions {
		if len(r.Clusters) > 0 {
			out = append(out, r.Clusters[0].Name)
		}
	}
	return out
}

// CertificatesState is what a cluster has of its replicas' certificates. It contains no keys.
type CertificatesState struct {
	Trusted string            // the certificates of the authorities that the replicas trust, as PEM
	Chains  map[string]string // each certificate by its file name without extension, as PEM
	// Generation counts the moves by which authorities were replaced (package certificates).
	Generation int
	// Brought is the present content of the Secret if others than quorate fill it; nil: not looked at.
	Brought *CertificatesState
	// Issuing says why cert-manager has not yet issued what it was asked for, by file; nil: not looked at.
	Issuing map[string]string
	// Renewed is the time from which the latest certificate of cert-manager is valid, by file.
	Renewed map[string]time.Time
	// RenewsItself is the Certificate with which cert-manager renews the authority of its issuer, with a new key; empty: none was seen.
	RenewsItself string
	// HandedOn: quorate has filled a Secret that the pods mount from one of cert-manager. It is false if that was not looked at.
	HandedOn bool
	// BadKeys says why a certificate that others brought has no matching key, by file.
	BadKeys map[string]string
	// Unmounted says why the pods do not get the certificates. It is empty if they do, and if the Secret was not looked at.
	Unmounted string
	// Gone: the Secret that the pods mount does not exist. It is false if that was not looked at.
	Gone bool
	// OfOthers: the certificates in the Secret that the pods mount were not issued by quorate. It is false if that was not looked at.
	OfOthers bool
}
