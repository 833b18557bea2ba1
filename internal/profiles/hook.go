package profiles

import (
	"fmt"
	"regexp"
	"time"
)

// Hook is a command that runs in a replica's pod without a shell, or an HTTP request to that pod. In Argv, {host} is the replica's stable
// DNS name without the trailing dot, {pod} and {cluster} are its first two labels, and {port} is the profile's SeedPort.
type Hook struct {
	// Argv is the program and its arguments. In a loaded profile it also encodes Container and HTTP.
	Argv []string `yaml:"argv"`
	// Container runs Argv, and may be a sidecar. The default is the database container.
	Container string `yaml:"container"`
	// HTTP is a request to send instead of running Argv. The response body is the output.
	HTTP *HTTPRequest `yaml:"http"`
	// AlreadyDone is a regular expression. Matching output means success, regardless of the exit code.
	AlreadyDone string `yaml:"alreadyDone"`
	// Value is a regular expression whose single group captures the hook's result.
	Value string `yaml:"value"`
	// ValueField is the dotted path of the hook's result in JSON output. If Value is also set, it is matched against that field.
	ValueField string `yaml:"valueField"`
	// Timeout is a Go duration.
	Timeout string `yaml:"timeout"`
	// HasDefaultTimeout is true if the profile does not set Timeout.
	HasDefaultTimeout bool `yaml:"-" json:"-"`
}

// Command returns the argv for the replica whose stable DNS name is host. A trailing dot is ignored.
func (h Hook) Command(host string, port int) []string { return expandArgv(h.Argv, host, port) }

// TimeoutDuration returns the parsed Timeout, which LoadProfile has validated.
func (h Hook) TimeoutDuration() time.Duration { return parseDurationOrZero(h.Timeout) }

// DeclaredTimeout is TimeoutDuration if the profile sets the timeout, and otherwise zero.
func (h Hook) DeclaredTimeout() time.Duration {
	if h.HasDefaultTimeout {
		return 0
	}
	return h.TimeoutDuration()
}

func (h Hook) validate(fieldPath string, port int) []error {
	errs := append(validateInvocation(fieldPath, h.Argv, h.Container, h.HTTP), validateCommand(fieldPath, h.Argv, h.Timeout, port)...)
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
	invocation, _ := ParseCommand(argv) // validateInvocation reports the error
	if invocation.HTTP != nil {
		errs = append(validatePlaceholders(fieldPath+".http.path", invocation.HTTP.Path, port),
			validatePlaceholders(fieldPath+".http.body", invocation.HTTP.Body, port)...)
	}
	for i, arg := range invocation.Argv {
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

func parseDurationOrZero(s string) time.Duration {
	d, err := time.ParseDuration(s)
	if err != nil {
		return 0
	}
	return d
}
