package edit

import (
	"fmt"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/yamlnode"
)

func (e *yamlEditor) findCluster(name string) (*yaml.Node, error) {
	_, spec, err := e.requireUnsharedField(e.root, "spec")
	if err != nil {
		return nil, err
	}
	_, list, err := e.requireUnsharedField(spec, "regions")
	if err != nil {
		return nil, err
	}
	for _, region := range list.Content {
		found, err := e.findClusterInRegion(region, name)
		if found != nil || err != nil {
			return found, err
		}
	}
	return nil, fmt.Errorf("the topology file has no cluster with this name")
}

func (e *yamlEditor) findClusterInRegion(region *yaml.Node, name string) (*yaml.Node, error) {
	clusters := yamlnode.Lookup(yamlnode.Resolve(region), "clusters")
	if clusters == nil {
		return nil, nil
	}
	for _, c := range yamlnode.Resolve(clusters).Content {
		if n := yamlnode.Lookup(yamlnode.Resolve(c), "name"); n == nil || yamlnode.Resolve(n).Value != name {
			continue
		}
		for _, node := range []*yaml.Node{region, clusters, c} {
			if err := e.checkNotShared(node); err != nil {
				return nil, err
			}
		}
		return c, nil
	}
	return nil, nil
}

// checkNotShared rejects an alias or a referenced anchor, because editing it would change other parts of the file.
func (e *yamlEditor) checkNotShared(n *yaml.Node) error {
	switch {
	case n.Kind == yaml.AliasNode:
		return fmt.Errorf("line %d is a YAML alias (*%s), so editing it would also change other parts of the file. First replace each "+
			"alias with its value", n.Line, n.Value)
	case n.Anchor != "" && e.aliased[n]:
		return e.sharedAnchorError(n)
	}
	return nil
}

func (e *yamlEditor) requireUnsharedField(mapping *yaml.Node, key string) (name, found *yaml.Node, err error) {
	name, found, err = e.findMappingEntry(mapping, key)
	if err == nil && found == nil {
		err = fmt.Errorf("line %d has no field \"%s\"", mapping.Line, key)
	}
	if err == nil {
		err = e.checkNotShared(found)
	}
	return name, found, err
}

// findMappingEntry returns nil nodes if the key is missing.
func (e *yamlEditor) findMappingEntry(mapping *yaml.Node, key string) (name, found *yaml.Node, err error) {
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

// insertReplicasKey adds the key after the cluster's name, matching its indentation in block style and its quoting in flow style.
func (e *yamlEditor) insertReplicasKey(cluster *yaml.Node, field string, number int) error {
	key, name, err := e.requireUnsharedField(cluster, "name")
	if err != nil {
		return err
	}
	end, ok := e.scalarEnd(name)
	if !ok {
		return errUnsafeEdit
	}
	e.insertedCounts[cluster] = append(e.insertedCounts[cluster], insertedCount{field, number})
	if cluster.Style&yaml.FlowStyle != 0 {
		quote := map[yaml.Style]string{yaml.DoubleQuotedStyle: `"`, yaml.SingleQuotedStyle: "'"}[key.Style]
		e.replacements = append(e.replacements, byteReplacement{end, end, ", " + quote + field + quote + ": " + strconv.Itoa(number)})
		return nil
	}
	line := strings.Repeat(" ", key.Column-1) + field + ": " + strconv.Itoa(number)
	end, newline, hasBreak := e.lineEnd(end)
	if hasBreak {
		e.replacements = append(e.replacements, byteReplacement{end, end, line + newline})
	} else {
		e.replacements = append(e.replacements, byteReplacement{end, end, newline + line})
	}
	return nil
}
