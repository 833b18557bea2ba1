package kustomize

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"text/template/parse"

	"quorate.dev/quorate/kustomize/profiles"
)

// fileTemplate is the template of one file, in the subset of text/template syntax that the profiles use. It has its own executor because
// text/template calls methods by name, which disables the linker's dead code elimination and makes the binary 50% larger.
type fileTemplate struct {
	name  string
	trees map[string]*parse.Tree // by name, including the shared templates
}

func functions() map[string]any {
	return map[string]any{
		"scalar": scalar, "each": joinReplicas, "since": since, "print": fmt.Sprint, "index": index,
		"len": func(list any) int { return reflect.ValueOf(list).Len() },
		"eq":  func(a, b string) bool { return a == b },
		"gt":  func(a, b int) bool { return a > b },
		"not": func(v any) bool { return !truth(v) },
		"or":  func(a, b any) bool { return truth(a) || truth(b) },
	}
}

// parseTemplate parses a profile template together with the shared templates.
func parseTemplate(name, source string) (fileTemplate, error) {
	m := fileTemplate{name: name, trees: map[string]*parse.Tree{}}
	shared, err := fs.Glob(profiles.Shared(), "*.tmpl")
	if err != nil {
		return m, fmt.Errorf("cannot list the shared profile templates: %w", err)
	}
	for _, file := range shared {
		text, err := fs.ReadFile(profiles.Shared(), file)
		if err != nil {
			return m, fmt.Errorf("cannot read a shared profile template: %w", err)
		}
		if err := m.parse(file, string(text)); err != nil {
			return m, fmt.Errorf("cannot parse a shared profile template: %w", err)
		}
	}
	return m, m.parse(name, source)
}

func (m fileTemplate) parse(name, source string) error {
	trees, err := parse.Parse(name, source, "", "", functions())
	maps.Copy(m.trees, trees)
	return err
}

func (m fileTemplate) expand(v any) ([]byte, error) {
	var out bytes.Buffer
	err := m.call(&out, m.name, v)
	return out.Bytes(), err
}

func (m fileTemplate) call(out *bytes.Buffer, name string, v any) error {
	tree := m.trees[name]
	if tree == nil {
		return fmt.Errorf("template %q not found", name)
	}
	return m.walk(out, scope{dot: v, variables: map[string]any{"$": v}}, tree.Root)
}

var errUnsupported = errors.New("this syntax is not supported in manifest templates")

func (m fileTemplate) walk(out *bytes.Buffer, s scope, list *parse.ListNode) error {
	if list == nil { // no else branch
		return nil
	}
	for _, node := range list.Nodes {
		if err := m.write(out, s, node); err != nil {
			return err
		}
	}
	return nil
}

func (m fileTemplate) write(out *bytes.Buffer, s scope, node parse.Node) error {
	switch n := node.(type) {
	case *parse.TextNode:
		out.Write(n.Text)
		return nil
	case *parse.ActionNode:
		v, err := s.pipe(n.Pipe)
		if err != nil {
			return m.at(n, err)
		}
		fmt.Fprint(out, v)
		return nil
	case *parse.IfNode:
		v, err := s.pipe(n.Pipe)
		switch {
		case err != nil:
			return m.at(n, err)
		case truth(v):
			return m.walk(out, s, n.List)
		}
		return m.walk(out, s, n.ElseList)
	case *parse.RangeNode:
		return m.repeat(out, s, n)
	case *parse.TemplateNode:
		v, err := s.pipe(n.Pipe)
		if err != nil {
			return m.at(n, err)
		}
		return m.call(out, n.Name, v)
	}
	return m.at(node, errUnsupported)
}

// at adds the node's position in the template to an error.
func (m fileTemplate) at(node parse.Node, err error) error {
	place, text := m.trees[m.name].ErrorContext(node)
	return fmt.Errorf("%s: %s: %w", place, text, err)
}

// repeat iterates over a list, or over a map in key order.
func (m fileTemplate) repeat(out *bytes.Buffer, s scope, n *parse.RangeNode) error {
	over, err := s.pipe(&parse.PipeNode{Cmds: n.Pipe.Cmds})
	if err != nil {
		return m.at(n, err)
	}
	if !truth(over) {
		return m.walk(out, s, n.ElseList)
	}
	var keys []any
	if byName, ok := over.(map[string]string); ok {
		for _, name := range slices.Sorted(maps.Keys(byName)) {
			keys = append(keys, name)
		}
	} else {
		for i := range reflect.ValueOf(over).Len() {
			keys = append(keys, i)
		}
	}
	for _, key := range keys {
		element, err := index(over, key)
		if err != nil {
			return m.at(n, err)
		}
		inner := scope{dot: element, variables: maps.Clone(s.variables)}
		declared := []any{key, element}
		for i, variable := range n.Pipe.Decl { // the last one is the element
			inner.variables[variable.Ident[0]] = declared[len(declared)-len(n.Pipe.Decl)+i]
		}
		if err := m.walk(out, inner, n.List); err != nil {
			return err
		}
	}
	return nil
}
