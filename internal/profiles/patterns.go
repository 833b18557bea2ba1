package profiles

import (
	"regexp"
	"sync"
)

var compiledPatterns sync.Map //nolint:gochecknoglobals // a cache of immutable values

// Pattern is regexp.Compile for the expressions of a profile. It compiles each one once, because they are matched for every cluster, pod
// and command.
func Pattern(expression string) (*regexp.Regexp, error) {
	cached, _ := compiledPatterns.Load(expression)
	if pattern, found := cached.(*regexp.Regexp); found {
		return pattern, nil
	}
	pattern, err := regexp.Compile(expression)
	if err == nil {
		compiledPatterns.Store(expression, pattern)
	}
	return pattern, err
}

// MustPattern is Pattern for a profile that was validated. It panics if the expression is invalid.
func MustPattern(expression string) *regexp.Regexp {
	pattern, err := Pattern(expression)
	if err != nil {
		panic(err)
	}
	return pattern
}
