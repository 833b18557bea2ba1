package kustomize

import (
	"fmt"
	"reflect"
	"text/template/parse"
)

type templateScope struct {
	dot       any
	variables map[string]any // names include the dollar sign
}

// evalPipeline evaluates an action, which must be a single value or function call.
func (s templateScope) evalPipeline(p *parse.PipeNode) (any, error) {
	if p == nil || len(p.Cmds) != 1 || len(p.Decl) > 0 {
		return nil, errUnsupportedSyntax
	}
	arguments := p.Cmds[0].Args
	function, isCall := arguments[0].(*parse.IdentifierNode)
	if !isCall {
		if len(arguments) > 1 {
			return nil, errUnsupportedSyntax
		}
		return s.evalNode(arguments[0])
	}
	values := make([]any, len(arguments)-1)
	for i, argument := range arguments[1:] {
		var err error
		if values[i], err = s.evalNode(argument); err != nil {
			return nil, err
		}
	}
	return callTemplateFunc(templateFuncs()[function.Ident], values)
}

func (s templateScope) evalNode(node parse.Node) (any, error) {
	switch n := node.(type) {
	case *parse.DotNode:
		return s.dot, nil
	case *parse.FieldNode:
		return lookupFieldPath(s.dot, n.Ident)
	case *parse.VariableNode:
		return lookupFieldPath(s.variables[n.Ident[0]], n.Ident[1:])
	case *parse.StringNode:
		return n.Text, nil
	case *parse.NumberNode:
		return int(n.Int64), nil
	case *parse.PipeNode:
		return s.evalPipeline(n)
	}
	return nil, errUnsupportedSyntax
}

// lookupFieldPath follows a path of struct fields and map keys, all of which must exist. Methods are not supported.
func lookupFieldPath(v any, names []string) (any, error) {
	for _, name := range names {
		parent, found := reflect.ValueOf(v), reflect.Value{}
		switch parent.Kind() {
		case reflect.Struct:
			found = parent.FieldByName(name)
		case reflect.Map:
			found = parent.MapIndex(reflect.ValueOf(name))
		default: // other kinds have no fields
		}
		if !found.IsValid() {
			return nil, fmt.Errorf("type %T has no field or key %s", v, name)
		}
		v = found.Interface()
	}
	return v, nil
}

// indexCollection returns a list element or a map value. A missing map key yields the zero value.
func indexCollection(collection, key any) (any, error) {
	v := reflect.ValueOf(collection)
	i, isInt := key.(int)
	switch {
	case v.Kind() == reflect.Slice && isInt && i >= 0 && i < v.Len():
		return v.Index(i).Interface(), nil
	case v.Kind() == reflect.Map && reflect.TypeOf(key) == v.Type().Key():
		if found := v.MapIndex(reflect.ValueOf(key)); found.IsValid() {
			return found.Interface(), nil
		}
		return reflect.Zero(v.Type().Elem()).Interface(), nil
	}
	return nil, fmt.Errorf("value of type %T has no element %v", collection, key)
}

// isTruthy reports whether a value is neither empty nor zero.
func isTruthy(v any) bool {
	switch value := reflect.ValueOf(v); value.Kind() {
	case reflect.Map, reflect.Slice:
		return value.Len() > 0
	default:
		return value.IsValid() && !value.IsZero()
	}
}

// callTemplateFunc calls a function that returns a value and optionally an error.
func callTemplateFunc(function any, arguments []any) (any, error) {
	f := reflect.ValueOf(function)
	funcType := f.Type()
	if len(arguments) != funcType.NumIn() && !funcType.IsVariadic() {
		return nil, fmt.Errorf("got %d arguments, expected %d", len(arguments), funcType.NumIn())
	}
	in := make([]reflect.Value, len(arguments))
	for i, argument := range arguments {
		in[i] = reflect.ValueOf(argument)
		if !funcType.IsVariadic() && !in[i].Type().AssignableTo(funcType.In(i)) {
			return nil, fmt.Errorf("argument %d has type %T, expected %s", i+1, argument, funcType.In(i))
		}
	}
	out := f.Call(in)
	if len(out) > 1 && !out[1].IsNil() {
		return nil, out[1].Interface().(error)
	}
	return out[0].Interface(), nil
}
