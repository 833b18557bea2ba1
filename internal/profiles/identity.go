package profiles

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Identity describes what a database needs from spec.identity. A profile that sets any of its fields requires spec.identity.
type Identity struct {
	// Required is true if the manifests or the commands use the identity variables or files.
	Required bool `yaml:"required"`
	// ReplicaIDs is the range of numeric replica IDs that the database accepts. Default: 0 to 2147483647.
	ReplicaIDs *IDRange `yaml:"replicaIDs"`
	// PeerList is the format of the peer list, unless the topology overrides it.
	PeerList PeerListFormat `yaml:"peerList"`
}

// IDRange is an inclusive range of replica IDs.
type IDRange struct {
	Min int `yaml:"min"` // the lowest ID; default: 0
	Max int `yaml:"max"` // the highest ID
}

// PeerListFormat is the format of the list of all replicas that pods receive.
type PeerListFormat struct {
	// Entry is the text for one replica, with the placeholders {id}, {host}, {pod}, {cluster}, {region} and {port}. Default: {id}={host}.
	Entry string `yaml:"entry"`
	// Separator joins the entries in QUORATE_PEERS. Default: a comma.
	Separator string `yaml:"separator"`
}

// MaxReplicaID is the highest replica ID of any profile. Databases commonly store the ID as a signed 32-bit integer.
const MaxReplicaID = 1<<31 - 1

// The maximum lengths of a PeerListFormat's fields, in bytes.
const (
	maxPeerEntry     = 512
	maxPeerSeparator = 16
)

// IsRequired reports whether a topology must enable spec.identity.
func (i Identity) IsRequired() bool { return i != Identity{} }

// AllowedIDs returns the range of valid replica IDs.
func (i Identity) AllowedIDs() IDRange {
	if i.ReplicaIDs == nil {
		return IDRange{Max: MaxReplicaID}
	}
	return *i.ReplicaIDs
}

func (i Identity) validate(fieldPath string, port int) []error {
	var errs []error
	if r := i.AllowedIDs(); r.Min < 0 || r.Max <= r.Min || r.Max > MaxReplicaID {
		errs = append(errs, fmt.Errorf("%s.replicaIDs: min %d and max %d are not a range within 0 to %d", fieldPath, r.Min, r.Max,
			MaxReplicaID))
	}
	if err := ValidatePeerEntry(i.PeerList.Entry, port != 0); err != nil {
		errs = append(errs, fmt.Errorf("%s.peerList.entry: %w", fieldPath, err))
	}
	if err := ValidatePeerSeparator(i.PeerList.Separator); err != nil {
		errs = append(errs, fmt.Errorf("%s.peerList.separator: %w", fieldPath, err))
	}
	return errs
}

var peerPlaceholderPattern = regexp.MustCompile(`\{[A-Za-z]+\}`)

// ValidatePeerEntry checks PeerListFormat.Entry. hasPort is true if the profile sets seedPort.
func ValidatePeerEntry(entry string, hasPort bool) error {
	switch {
	case entry == "":
		return nil
	case len(entry) > maxPeerEntry || strings.ContainsAny(entry, "\r\n\x00"):
		return fmt.Errorf("the entry must be a single line of at most %d bytes", maxPeerEntry)
	}
	known, used := []string{"{id}", "{host}", "{pod}", "{cluster}", "{region}", "{port}"}, peerPlaceholderPattern.FindAllString(entry, -1)
	uses := func(placeholder string) bool { return slices.Contains(used, placeholder) }
	switch at := slices.IndexFunc(used, func(p string) bool { return !slices.Contains(known, p) }); {
	case at >= 0:
		return fmt.Errorf("unknown placeholder %s; the placeholders are %s", used[at], strings.Join(known, ", "))
	case uses("{port}") && !hasPort:
		return errors.New("{port} is used, but the profile sets no seedPort")
	case !uses("{id}") && !uses("{host}") && (!uses("{pod}") || !uses("{cluster}")):
		return errors.New("the entry must contain {id}, {host}, or both {pod} and {cluster}, so that it is unique for each replica")
	}
	return nil
}

// ValidatePeerSeparator checks PeerListFormat.Separator.
func ValidatePeerSeparator(separator string) error {
	if len(separator) > maxPeerSeparator || strings.Contains(separator, "\x00") {
		return fmt.Errorf("the separator must have at most %d bytes, and no null byte", maxPeerSeparator)
	}
	return nil
}
