package profiles

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// FileName is the file that defines a profile, in the profile's directory.
const FileName = "profile.yaml"

// The apiVersion and kind of a profile.yaml.
const (
	APIVersion = "quorate.dev/v1alpha1"
	Kind       = "Profile"
)

// Document has the keys of a profile.yaml, for its JSON Schema and for the check of its structure. Decode substitutes the
// connections into the commands, so a Profile has no such field.
type Document struct {
	Profile `yaml:",inline"`
	// Connections has the values of {scheme}, {arguments} and {parameters} in commands, without and with TLS.
	Connections Connections `yaml:"connections"`
}

// Source is a profile that was read from a user's directory.
type Source struct {
	// Profile has commands without connection settings; to run them, use Load.
	Profile Profile
	// Definition is profile.yaml without comments and aliases. The file is read once, so Digest covers exactly the commands that run.
	Definition []byte
	// Digest is the SHA-256 digest of every value in Definition. Comments, formatting and the order of keys do not affect it.
	Digest string
	// Entries are the same values as text, in file order.
	Entries []Entry
	// LiteralDigest is the digest that commit 29eeabcb computed. It differs only if a Boolean has another spelling, such as TRUE.
	LiteralDigest string
	// Commands are the commands for the plain and for the secure connection.
	Commands []NamedCommand
	// Faults are the commands and columns that cannot work. FaultLocations has FILE:LINE for each.
	Faults         []Fault
	FaultLocations []string
}

// IsPath reports whether a value of spec.profile names a directory instead of a built-in profile.
func IsPath(profile string) bool {
	return strings.HasPrefix(profile, ".") || strings.ContainsAny(profile, `/\`)
}

// NewSource validates the root node of a user's profile.yaml. The caller must have checked the node against Document, and limited the
// expansion of its aliases. Each error starts with the path of a key, if it concerns one. booleanKeys are the keys of that type.
func NewSource(root *yaml.Node, booleanKeys []string) (*Source, []error) {
	root = withoutAliases(root)
	data, err := yaml.Marshal(root)
	if err != nil {
		return nil, []error{fmt.Errorf("cannot encode the profile: %w", err)}
	}
	definitions, errs := validateUserProfile(data)
	if len(errs) > 0 {
		return nil, errs
	}
	p, err := Decode(data, ConnectionOptions{})
	if err != nil {
		return nil, []error{err}
	}
	p.Topology.UserBase = false // spec.spread needs the templates of a built-in profile
	literal := listEntries(root)
	entries := withCanonicalBooleans(literal, booleanKeys)
	s := &Source{Profile: p, Definition: data, Digest: digestOf(entries), Entries: entries, LiteralDigest: digestOf(literal)}
	for _, d := range definitions {
		s.addCommands(d)
	}
	return s, nil
}

func (s *Source) addCommands(d Profile) {
	s.Commands = append(s.Commands, Commands(d)...)
	for _, f := range slices.Concat(Faults(d), CommandFaults("certificates.reload", d.Certificates.Reload),
		CommandFaults("certificates.print", d.Certificates.Print)) {
		if !slices.ContainsFunc(s.Faults, func(other Fault) bool { return other.Path == f.Path && other.Message == f.Message }) {
			s.Faults = append(s.Faults, f)
		}
	}
}

// withoutAliases returns a copy of a node in which every alias is replaced by its value. It also omits comments, and keys whose value is
// null, which are equivalent to missing keys.
func withoutAliases(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	out := &yaml.Node{Kind: n.Kind, Tag: n.ShortTag(), Value: n.Value}
	if out.Tag == "!!str" {
		out.Style = yaml.DoubleQuotedStyle // the only style that can represent every string
	}
	for _, child := range n.Content {
		child = withoutAliases(child)
		if isValue := n.Kind == yaml.MappingNode && len(out.Content)%2 == 1; isValue && child.Tag == "!!null" {
			out.Content = out.Content[:len(out.Content)-1]
			continue
		}
		out.Content = append(out.Content, child)
	}
	return out
}
