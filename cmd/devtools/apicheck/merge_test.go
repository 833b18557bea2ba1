package apicheck

import (
	"fmt"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
)

const (
	modulePrefix = "quorate.dev/quorate/"
	// externalTypePrefix starts the merged names of types from other modules, which are compared by name only.
	externalTypePrefix = "Foreign_"
)

var (
	qualifiedName = regexp.MustCompile(`«([^»]+)»\.(\w+)`)
	nonWord       = regexp.MustCompile(`\W`)
)

func isPublic(path string) bool {
	return strings.HasPrefix(path, modulePrefix) && !strings.Contains(path, "/internal/") && !strings.HasPrefix(path, modulePrefix+"cmd/")
}

// mergedName turns regions/kube.Cluster into Regions_kube_Cluster. The result is exported only if users can refer to the name.
func mergedName(path, name string) string {
	own, isOwn := strings.CutPrefix(path, modulePrefix)
	merged := nonWord.ReplaceAllString(own, "_") + "_" + name
	switch {
	case !isOwn:
		return externalTypePrefix + merged
	case isPublic(path) && token.IsExported(name):
		return strings.ToUpper(merged[:1]) + merged[1:]
	}
	return merged
}

// packageMerger writes the API of several packages as the declarations of one Go package.
type packageMerger struct {
	packages map[string]*types.Package
	declared map[types.Object]bool
	lines    []string
}

// mergePackages returns Go source that declares the exported names of packages, and every type that they refer to.
func mergePackages(packages []*types.Package) string {
	m := &packageMerger{packages: map[string]*types.Package{}, declared: map[types.Object]bool{}}
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if token.IsExported(name) {
				m.declare(p.Scope().Lookup(name))
			}
		}
	}
	slices.Sort(m.lines)
	return "package api\n\n" + strings.Join(m.lines, "\n") + "\n"
}

func (m *packageMerger) typeString(t types.Type) string {
	text := types.TypeString(t, func(p *types.Package) string {
		m.packages[p.Path()] = p
		return "«" + p.Path() + "»"
	})
	text = strings.ReplaceAll(text, "#rv", "rv") // the compiler's name for the result of a function that ranges over an iterator
	return qualifiedName.ReplaceAllStringFunc(text, func(match string) string {
		parts := qualifiedName.FindStringSubmatch(match)
		m.declare(m.packages[parts[1]].Scope().Lookup(parts[2]))
		return mergedName(parts[1], parts[2])
	})
}

func (m *packageMerger) signature(f *types.Func) string {
	return strings.TrimPrefix(m.typeString(f.Type()), "func")
}

func (m *packageMerger) add(format string, args ...any) {
	m.lines = append(m.lines, fmt.Sprintf(format, args...))
}

func (m *packageMerger) declare(o types.Object) {
	if m.declared[o] {
		return
	}
	m.declared[o] = true
	name := mergedName(o.Pkg().Path(), o.Name())
	switch o := o.(type) {
	case *types.Const:
		if basic, ok := o.Type().(*types.Basic); ok && basic.Info()&types.IsUntyped != 0 {
			m.add("const %s = %s", name, o.Val().ExactString())
		} else {
			m.add("const %s %s = %s", name, m.typeString(o.Type()), o.Val().ExactString())
		}
	case *types.Var:
		m.add("var %s %s", name, m.typeString(o.Type()))
	case *types.Func:
		m.add("func %s%s { panic(0) }", name, m.signature(o))
	case *types.TypeName:
		if named, ok := o.Type().(*types.Named); ok {
			m.declareType(name, named)
		} else {
			m.add("type %s = %s", name, m.typeString(types.Unalias(o.Type())))
		}
	}
}

func (m *packageMerger) declareType(name string, t *types.Named) {
	receiver := name
	if t.TypeParams().Len() > 0 {
		var names, constrained []string
		for p := range t.TypeParams().TypeParams() {
			names, constrained = append(names, p.String()), append(constrained, p.String()+" "+m.typeString(p.Constraint()))
		}
		receiver, name = name+"["+strings.Join(names, ", ")+"]", name+"["+strings.Join(constrained, ", ")+"]"
	}
	if _, isBasic := t.Underlying().(*types.Basic); strings.HasPrefix(name, externalTypePrefix) && !isBasic && !types.IsInterface(t) {
		m.add("type %s struct{}", name)
		return
	}
	switch underlying := t.Underlying().(type) {
	case *types.Interface:
		var methods []string
		for f := range underlying.Methods() {
			if !strings.HasPrefix(name, externalTypePrefix) {
				methods = append(methods, f.Name()+m.signature(f))
			}
		}
		m.add("type %s interface{%s}", name, strings.Join(methods, "; "))
		return
	case *types.Struct:
		fields := m.exportedFields(t, underlying, map[*types.Struct]bool{})
		if !types.Comparable(t) {
			fields = append(fields, "_ func()")
		}
		m.add("type %s struct{%s}", name, strings.Join(fields, "; "))
	default:
		m.add("type %s %s", name, m.typeString(underlying))
	}
	if !strings.HasPrefix(name, externalTypePrefix) {
		m.declareMethods(receiver, t)
	}
}

// exportedFields lists the fields of s that can be selected on owner, including those promoted from embedded structs.
func (m *packageMerger) exportedFields(owner types.Type, s *types.Struct, seen map[*types.Struct]bool) []string {
	seen[s] = true
	var fields []string
	for f := range s.Fields() {
		if selected, _, _ := types.LookupFieldOrMethod(owner, true, f.Pkg(), f.Name()); f.Exported() && selected == f {
			fields = append(fields, f.Name()+" "+m.typeString(f.Type()))
		}
		embedded := f.Type()
		if pointer, ok := embedded.(*types.Pointer); ok {
			embedded = pointer.Elem()
		}
		if inner, ok := embedded.Underlying().(*types.Struct); ok && f.Embedded() && !seen[inner] {
			fields = append(fields, m.exportedFields(owner, inner, seen)...)
		}
	}
	return fields
}

func (m *packageMerger) declareMethods(receiver string, t *types.Named) {
	onValue := types.NewMethodSet(t)
	for selection := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if f, ok := selection.Obj().(*types.Func); ok && f.Exported() {
			pointer := "*"
			if onValue.Lookup(f.Pkg(), f.Name()) != nil {
				pointer = ""
			}
			m.add("func (%s%s) %s%s { panic(0) }", pointer, receiver, f.Name(), m.signature(f))
		}
	}
}
