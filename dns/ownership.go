package dns

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// OwnershipTTL is the TTL of ownership records in seconds. Clients never resolve them.
const OwnershipTTL = 60

// ownershipLabelPrefix starts with an underscore, so it cannot collide with a host name (RFC 8552).
const ownershipLabelPrefix = "_owner."

// recordsHashLength is the number of hex digits kept from the SHA-256 of a name's records.
const recordsHashLength = 16

// zoneHashLength only needs to distinguish the few deployments that share both a name and a parent zone.
const zoneHashLength = 8

// Ownership identifies the owner of a name in a shared zone. It is stored in a TXT record at OwnershipRecordName, where it can be a
// prerequisite of every change, cannot collide with a pod name, and can coexist with a CNAME.
type Ownership struct {
	Deployment string
	Zone       string // ZoneHash of the deployment's zone; distinguishes deployments with the same name
	Cluster    string // empty if the name spans clusters
	// Hash is the HashSets value of the records as written. It detects external edits.
	Hash string
}

// ZoneHash returns a short hash of a zone name. The full name might not fit in the ownership record.
func ZoneHash(zone string) string {
	sum := sha256.Sum256([]byte(Canonical(zone)))
	return hex.EncodeToString(sum[:])[:zoneHashLength]
}

// OwnershipRecordName returns the name of the TXT record that holds a name's ownership.
func OwnershipRecordName(name string) string { return ownershipLabelPrefix + Canonical(name) }

// trimOwnershipPrefix is the inverse of OwnershipRecordName. It returns false for other names.
func trimOwnershipPrefix(name string) (string, bool) {
	return strings.CutPrefix(Canonical(name), ownershipLabelPrefix)
}

// Text returns the TXT record's RDATA in presentation form.
func (o Ownership) Text() string {
	return fmt.Sprintf(`"v1;tool=quorate;deployment=%s;zone=%s;cluster=%s;hash=%s"`, o.Deployment, o.Zone, o.Cluster, o.Hash)
}

// ParseOwnership parses the output of Text and ignores unknown fields. It returns false if quorate did not write the text.
func ParseOwnership(text string) (Ownership, bool) {
	body, ok := strings.CutPrefix(text, `"v1;`)
	body, closed := strings.CutSuffix(body, `"`)
	if !ok || !closed {
		return Ownership{}, false
	}
	fields := map[string]string{}
	for field := range strings.SplitSeq(body, ";") {
		key, value, _ := strings.Cut(field, "=")
		fields[key] = value
	}
	o := Ownership{Deployment: fields["deployment"], Zone: fields["zone"], Cluster: fields["cluster"], Hash: fields["hash"]}
	return o, fields["tool"] == "quorate" && o.Deployment != ""
}

// HashSets returns a short hash of a name's records and TTLs. It ignores types that quorate does not manage.
func HashSets(sets []RecordSet) string {
	var lines []string
	for _, s := range sets {
		if isManagedType(s.Type) {
			lines = append(lines, fmt.Sprintf("%s %d %s\n", s.Type, s.TTL, strings.Join(normalizeValues(s.Type, s.Values), ",")))
		}
	}
	slices.Sort(lines)
	sum := sha256.Sum256([]byte(strings.Join(lines, "")))
	return hex.EncodeToString(sum[:])[:recordsHashLength]
}
