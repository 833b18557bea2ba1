// Package lists has the slice operations that the standard library lacks. No function modifies its input.
package lists

import (
	"cmp"
	"slices"
)

// Map returns the result of convert for each element, in order. It returns nil for an empty list.
func Map[E, R any](list []E, convert func(E) R) []R {
	if len(list) == 0 {
		return nil
	}
	out := make([]R, len(list))
	for i := range list {
		out[i] = convert(list[i])
	}
	return out
}

// FlatMap concatenates the results of expand for each element, in order. It returns nil if all results are empty.
func FlatMap[E, R any](list []E, expand func(E) []R) []R {
	var out []R
	for _, element := range list {
		out = append(out, expand(element)...)
	}
	return out
}

// Filter returns the elements that match, in order. It returns nil if none does.
func Filter[E any](list []E, matches func(E) bool) []E {
	var out []E
	for _, element := range list {
		if matches(element) {
			out = append(out, element)
		}
	}
	return out
}

// Difference returns the elements of list that are not in others, in order.
func Difference[E comparable](list, others []E) []E {
	return slices.DeleteFunc(slices.Clone(list), func(element E) bool { return slices.Contains(others, element) })
}

// SortedUnique returns the distinct elements in ascending order.
func SortedUnique[E cmp.Ordered](list []E) []E {
	out := slices.Clone(list)
	slices.Sort(out)
	return slices.Compact(out)
}

// TakeWhile returns the elements before the first that does not match. The result shares the list's array.
func TakeWhile[E any](list []E, matches func(E) bool) []E {
	for i, element := range list {
		if !matches(element) {
			return list[:i]
		}
	}
	return list
}
