package hooks

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Hook is a command that runs in the database container, without a shell. In Argv, {host} is the replica's stable DNS name without the
// trailing dot, {pod} and {cluster} are its first two labels, and {port} is the profile's SeedPort.
type Hook struct {
	Argv []string `yaml:"argv"`
	// AlreadyDone is a regular expression. Matching output means success, regardless of the exit code.
	AlreadyDone string `yaml:"alreadyDone"`
	// Value is a regular expression whose single group captures the hook's result.
	Value string `yaml:"value"`
	// Timeout is a Go duration.
	Timeout string `yaml:"timeout"`
}

// Command returns the argv for the replica whose stable DNS name is host. A trailing dot is ignored.
func (h Hook) Command(host string, port int) []string { return expandArgv(h.Argv, host, port) }

// TimeoutDuration returns the parsed Timeout, which LoadProfile has validated.
func (h Hook) TimeoutDuration() time.Duration { return parseDurationOrZero(h.Timeout) }

func (h Hook) validate(fieldPath string, port int) []error {
	errs := validateCommand(fieldPath, h.Argv, h.Timeout, port)
	if _, err := regexp.Compile(h.AlreadyDone); err != nil {
		errs = append(errs, fmt.Errorf("%s.alreadyDone: %w", fieldPath, err))
	}
	re, err := regexp.Compile(h.Value)
	switch {
	case err != nil:
		errs = append(errs, fmt.Errorf("%s.value: %w", fieldPath, err))
	case h.Value != "" && re.NumSubexp() != 1:
		errs = append(errs, fmt.Errorf("%s.value: %s must have exactly one capture group", fieldPath, h.Value))
	}
	return errs
}

// validateCommand validates the fields that hooks and health tables share.
func validateCommand(fieldPath string, argv []string, timeout string, port int) []error {
	var errs []error
	if len(argv) == 0 {
		errs = append(errs, fmt.Errorf("%s.argv is empty", fieldPath))
	}
	for i, arg := range argv {
		errs = append(errs, validatePlaceholders(fmt.Sprintf("%s.argv[%d]", fieldPath, i), arg, port)...)
	}
	return append(errs, validateDuration(fieldPath+".timeout", timeout)...)
}

func validateDuration(fieldPath, value string) []error {
	if d, err := time.ParseDuration(value); err != nil || d <= 0 {
		return []error{fmt.Errorf("%s: %q is not a positive duration such as 30s", fieldPath, value)}
	}
	return nil
}

func validatePlaceholders(fieldPath, s string, port int) []error {
	rest := ExpandPlaceholders(s, "", 0)
	if strings.ContainsAny(rest, "{}") {
		return []error{fmt.Errorf("%s: %q has a placeholder other than {host}, {pod}, {cluster} and {port}", fieldPath, s)}
	}
	if strings.Contains(s, "{port}") && port == 0 {
		return []error{errors.New(fieldPath + ": {port} is used but seedPort is not set")}
	}
	return nil
}

func expandArgv(argv []string, host string, port int) []string {
	out := make([]string, len(argv))
	for i, arg := range argv {
		out[i] = ExpandPlaceholders(arg, host, port)
	}
	return out
}

// ExpandPlaceholders replaces {host}, {pod}, {cluster} and {port} in s. See Hook for their meaning.
func ExpandPlaceholders(s, host string, port int) string {
	if !strings.Contains(s, "{") {
		return s
	}
	host = strings.TrimSuffix(host, ".")
	pod, rest, _ := strings.Cut(host, ".")
	cluster, _, _ := strings.Cut(rest, ".")
	for _, p := range [][2]string{{"{host}", host}, {"{pod}", pod}, {"{cluster}", cluster}, {"{port}", strconv.Itoa(port)}} {
		s = strings.ReplaceAll(s, p[0], p[1])
	}
	return s
}

func parseDurationOrZero(s string) time.Duration {
	d, err := time.ParseDuration(s)
	if err != nil {
		return 0
	}
	return d
}
