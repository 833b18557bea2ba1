package edit

import (
	"fmt"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

func (e *editor) cluster(name string) (*yaml.Node, error) {
	_, spec, err := e.field(e.root, "spec")
	if err != nil {
		return nil, err
	}
	_, list, err := e.field(spec, "regions")
	if err != nil {
		return nil, err
	}
	for _, region := range list.Content {
		found, err := e.clusterIn(region, name)
		if found != nil || err != nil {
			return found, err
		}
	}
	return nil, fmt.Errorf("the topology file has no cluster with this name")
}

func (e *editor) clusterIn(region *yaml.Node, name string) (*yaml.Node, error) {
	clusters := value(resolved(region), "clusters")
	if clusters == nil {
		return nil, nil
	}
	for _, c := range resolved(clusters).Content {
		if n := value(resolved(c), "name"); n == nil || resolved(n).Value != name {
			continue
		}
		for _, way := range []*yaml.Node{region, clusters, c} {
			if err := e.own(way); err != nil {
				return nil, err
			}
		}
		return c, nil
	}
	return nil, nil
}

func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// value returns nil if the key is missing.
func value(mapping *yaml.Node, key string) *yaml.Node {
	for i := 0; mapping.Kind == yaml.MappingNode && i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return mapping.Content[i+1]
		}
	}
	return nil
}

// own rejects an alias or a referenced anchor, because editing it would change other parts of the file.
func (e *editor) own(n *yaml.Node) error {
	switch {
	case n.Kind == yaml.AliasNode:
		return fmt.Errorf("line %d is a YAML alias (*%s), so editing it would also change other parts of the file. First replace each "+
			"alias with its value", n.Line, n.Value)
	case n.Anchor != "" && e.aliased[n]:
		return e.shared(n)
	}
	return nil
}

func (e *editor) field(mapping *yaml.Node, key string) (name, found *yaml.Node, err error) {
	name, found, err = e.pair(mapping, key)
	if err == nil && found == nil {
		err = fmt.Errorf("line %d has no field \"%s\"", mapping.Line, key)
	}
	if err == nil {
		err = e.own(found)
	}
	return name, found, err
}

// pair returns nil nodes if the key is missing.
func (e *editor) pair(mapping *yaml.Node, key string) (name, found *yaml.Node, err error) {
	if mapping.Kind != yaml.MappingNode {
		return nil, nil, fmt.Errorf("line %d is not a YAML mapping", mapping.Line)
	}
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return mapping.Content[i], mapping.Content[i+1], nil
		}
	}
	return nil, nil, nil
}

// insert adds the key after the cluster's name, matching its indentation in block style and its quoting in flow style.
func (e *editor) insert(cluster *yaml.Node, number int) error {
	key, name, err := e.field(cluster, "name")
	if err != nil {
		return err
	}
	end, ok := e.tokenEnd(name)
	if !ok {
		return errUnproven
	}
	e.added[cluster] = number
	if cluster.Style&yaml.FlowStyle != 0 {
		quote := map[yaml.Style]string{yaml.DoubleQuotedStyle: `"`, yaml.SingleQuotedStyle: "'"}[key.Style]
		e.splices = append(e.splices, splice{end, end, ", " + quote + "replicas" + quote + ": " + strconv.Itoa(number)})
		return nil
	}
	line := strings.Repeat(" ", key.Column-1) + "replicas: " + strconv.Itoa(number)
	end, newline, ended := e.lineEnd(end)
	if ended {
		e.splices = append(e.splices, splice{end, end, line + newline})
	} else {
		e.splices = append(e.splices, splice{end, end, newline + line})
	}
	return nil
}
