// Package dns computes a deployment's DNS names and records, diffs them against a zone, and decides which changes are safe.
//
// Start with Desired, which derives records from pods, and Reconcile, which turns them into changes. The package is pure and has no wire
// format; dns/serve, dns/query and dns/rfc2136 talk to DNS servers.
package dns

// Type is a DNS record type as text (RFC 1035, RFC 3596).
type Type string

// The record types that quorate writes.
const (
	TypeA    Type = "A"
	TypeAAAA Type = "AAAA"
	TypeSRV  Type = "SRV" // RFC 2782
	TypePTR  Type = "PTR"
	TypeTXT  Type = "TXT" // only for Ownership
)

// Record types that can prevent publishing a name.
const (
	TypeCNAME Type = "CNAME"
	TypeDNAME Type = "DNAME" // RFC 6672
	TypeNS    Type = "NS"
	TypeSOA   Type = "SOA"
)

// isManagedType reports whether quorate manages this type. Other types at a name are never changed.
func isManagedType(t Type) bool {
	return t == TypeA || t == TypeAAAA || t == TypeSRV || t == TypePTR
}

// RecordSet holds all records of one name and type (RFC 2181 §5).
type RecordSet struct {
	Name string `json:"name"` // canonical
	Type Type   `json:"type"`
	TTL  int    `json:"ttl"` // seconds
	// Values holds the sorted RDATA in presentation form, with canonical names: "10.1.0.4", "0 100 26257
	// bank-0.use1.bank.db.example.com.".
	Values []string `json:"values"`
	// Cluster is the cluster that the set belongs to, or empty if it spans clusters.
	Cluster string `json:"cluster,omitempty"`
}
