package profiles

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Connections is the connections field of a profile. Plain applies without TLS, and Secure with it.
type Connections struct {
	Plain  connectionTemplate `yaml:"plain"`
	Secure connectionTemplate `yaml:"secure"`
}

// connectionTemplate is the plain or the secure entry of a profile's connections field.
type connectionTemplate struct {
	Scheme     string   `yaml:"scheme"`     // {scheme} in any value
	Parameters string   `yaml:"parameters"` // replaces {parameters}
	Arguments  []string `yaml:"arguments"`  // replaces the list element {arguments}
}

// argumentsPlaceholder may have a prefix that replaces the leading dashes: --dest-{arguments} turns --cert into --dest-cert.
const argumentsPlaceholder = "{arguments}"

// ConnectionOptions are the topology's settings that determine how commands connect to the replicas.
type ConnectionOptions struct {
	CertDir          string // in the container; empty without TLS
	AdvertisedScheme string // of the replicas' advertised URLs
	// CertFiles maps default file names in CertDir to the paths that override them.
	CertFiles map[string]string
	// UserBase is set if the manifests come from spec.base.
	UserBase bool
}

// expandConnection removes the connections field from a profile document and substitutes one of its entries for the placeholders: the
// secure entry if certDir is set, otherwise the plain one.
func expandConnection(document []byte, opts ConnectionOptions) ([]byte, error) {
	var root yaml.Node
	if err := yaml.Unmarshal(document, &root); err != nil || len(root.Content) == 0 {
		return document, err
	}
	expanded, err := expandConnectionNode(root.Content[0], opts)
	if err != nil || !expanded {
		return document, err
	}
	return yaml.Marshal(root.Content[0])
}

// expandConnectionNode is expandConnection for a parsed document, which it modifies. It returns false if there is no connections field.
func expandConnectionNode(profile *yaml.Node, opts ConnectionOptions) (bool, error) {
	for i := 0; i+1 < len(profile.Content); i += 2 {
		if profile.Content[i].Value != "connections" {
			continue
		}
		var both Connections
		if err := profile.Content[i+1].Decode(&both); err != nil {
			return false, fmt.Errorf("connections: %w", err)
		}
		profile.Content = append(profile.Content[:i:i], profile.Content[i+2:]...)
		chosen := both.Plain
		if opts.CertDir != "" {
			chosen = both.Secure
		}
		chosen = chosen.withCertPaths(opts)
		chosen.substitutePlaceholders(profile, []string{
			"{scheme}", chosen.Scheme, "{advertised}", opts.AdvertisedScheme, "{parameters}", chosen.Parameters,
		})
		return true, nil
	}
	return false, nil
}

// withCertPaths expands {certificates}.
func (c connectionTemplate) withCertPaths(opts ConnectionOptions) connectionTemplate {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(opts.CertFiles)) {
		pairs = append(pairs, "{certificates}/"+name, opts.CertFiles[name])
	}
	replacer := strings.NewReplacer(append(pairs, "{certificates}", opts.CertDir)...)
	c.Parameters, c.Arguments = replacer.Replace(c.Parameters), slices.Clone(c.Arguments)
	for i, argument := range c.Arguments {
		c.Arguments[i] = replacer.Replace(argument)
	}
	return c
}

// substitutePlaceholders expands the placeholders in a node, recursively.
func (c connectionTemplate) substitutePlaceholders(node *yaml.Node, pairs []string) {
	var content []*yaml.Node
	for _, child := range node.Content {
		prefix, found := strings.CutSuffix(child.Value, argumentsPlaceholder)
		if found && node.Kind == yaml.SequenceNode && !strings.HasSuffix(prefix, "$") {
			for _, argument := range c.Arguments {
				if prefix != "" {
					argument = prefix + strings.TrimLeft(argument, "-")
				}
				content = append(content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: argument})
			}
			continue
		}
		child.Value = ReplacePlaceholders(child.Value, pairs...)
		c.substitutePlaceholders(child, pairs)
		content = append(content, child)
	}
	node.Content = content
}
