package regions

// TrustRecord stores the CAs that a cluster's replicas trust, as of the last run that distributed certificates. It still identifies the
// CA if the certificate objects are deleted.
type TrustRecord struct {
	// Trusted is the PEM bundle of those CAs.
	Trusted string `json:"trusted,omitempty"`
	// Unproven is the run that distributed certificates, until it has verified that all replicas present them.
	Unproven string `json:"unproven,omitempty"`
}

// IsZero reports whether nothing is recorded.
func (r TrustRecord) IsZero() bool { return r == TrustRecord{} }
