package kustomize

import (
	"fmt"
	"reflect"
	"text/template/parse"
)

type scope struct {
	dot       any
	variables map[string]any // names include the dollar sign
}

// pipe evaluates an action, which must be a single value or function call.
func (s scope) pipe(p *parse.PipeNode) (any, error) {
	if p == nil || len(p.Cmds) != 1 || len(p.Decl) > 0 {
		return nil, errUnsupported
	}
	arguments := p.Cmds[0].Args
	function, calls := arguments[0].(*parse.IdentifierNode)
	if !calls {
		if len(arguments) > 1 {
			return nil, errUnsupported
		}
		return s.value(arguments[0])
	}
	values := make([]any, len(arguments)-1)
	for i, argument := range arguments[1:] {
		var err error
		if values[i], err = s.value(argument); err != nil {
			return nil, err
		}
	}
	return invoke(functions()[function.Ident], values)
}

func (s scope) value(node parse.Node) (any, error) {
	switch n := node.(type) {
	case *parse.DotNode:
		return s.dot, nil
	case *parse.FieldNode:
		return member(s.dot, n.Ident)
	case *parse.VariableNode:
		return member(s.variables[n.Ident[0]], n.Ident[1:])
	case *parse.StringNode:
		return n.Text, nil
	case *parse.NumberNode:
		return int(n.Int64), nil
	case *parse.PipeNode:
		return s.pipe(n)
	}
	return nil, errUnsupported
}

// member follows a path of struct fields and map keys, all of which must exist. Methods are not supported.
func member(v any, names []string) (any, error) {
	for _, name := range names {
		within, found := reflect.ValueOf(v), reflect.Value{}
		switch within.Kind() {
		case reflect.Struct:
			found = within.FieldByName(name)
		case reflect.Map:
			found = within.MapIndex(reflect.ValueOf(name))
		default: // other kinds have no fields
		}
		if !found.IsValid() {
			return nil, fmt.Errorf("type %T has no field or key %s", v, name)
		}
		v = found.Interface()
	}
	return v, nil
}

// index returns a list element or a map value. A missing map key yields the zero value.
func index(of, key any) (any, error) {
	v := reflect.ValueOf(of)
	i, byPlace := key.(int)
	switch {
	case v.Kind() == reflect.Slice && byPlace && i >= 0 && i < v.Len():
		return v.Index(i).Interface(), nil
	case v.Kind() == reflect.Map && reflect.TypeOf(key) == v.Type().Key():
		if found := v.MapIndex(reflect.ValueOf(key)); found.IsValid() {
			return found.Interface(), nil
		}
		return reflect.Zero(v.Type().Elem()).Interface(), nil
	}
	return nil, fmt.Errorf("value of type %T has no element %v", of, key)
}

// truth reports whether a value is neither empty nor zero.
func truth(v any) bool {
	switch value := reflect.ValueOf(v); value.Kind() {
	case reflect.Map, reflect.Slice:
		return value.Len() > 0
	default:
		return value.IsValid() && !value.IsZero()
	}
}

// invoke calls a function that returns a value and optionally an error.
func invoke(function any, arguments []any) (any, error) {
	f := reflect.ValueOf(function)
	takes := f.Type()
	if len(arguments) != takes.NumIn() && !takes.IsVariadic() {
		return nil, fmt.Errorf("got %d arguments, expected %d", len(arguments), takes.NumIn())
	}
	in := make([]reflect.Value, len(arguments))
	for i, argument := range arguments {
		in[i] = reflect.ValueOf(argument)
		if !takes.IsVariadic() && !in[i].Type().AssignableTo(takes.In(i)) {
			return nil, fmt.Errorf("argument %d has type %T, expected %s", i+1, argument, takes.In(i))
		}
	}
	out := f.Call(in)
	if len(out) > 1 && !out[1].IsNil() {
		return nil, out[1].Interface().(error)
	}
	return out[0].Interface(), nil
}
