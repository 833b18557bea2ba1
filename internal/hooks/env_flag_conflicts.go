package hooks

import (
	"errors"
	"regexp"
	"slices"
	"strings"
)

// Shadowing is about a client that exits if it gets a flag for which its container has a variable. Manifests of others set such variables
// for people who work in the pod, and an image without a shell has nothing with which to unset one.
type Shadowing struct {
	// Says is a regular expression for what the client says then. Its group is the flag's name as variables have it: DIAL_TIMEOUT.
	Says string `yaml:"says"`
	// Address is the flag that says whom the client asks. A variable stands in for it only where its value contains Own.
	Address string `yaml:"address"`
	Own     string `yaml:"own"`
	// Answers is done if a member answers at {host}, and works without that flag. It cannot tell which member.
	Answers Hook `yaml:"answers"`
}

// Flag returns the flag of which the client has complained, or "" if it has not.
func (s *Shadowing) Flag(stderr string) string {
	if s == nil {
		return ""
	}
	match := regexp.MustCompile(s.Says).FindStringSubmatch(stderr)
	if match == nil {
		return ""
	}
	return "--" + strings.ReplaceAll(strings.ToLower(match[1]), "_", "-")
}

// Without returns the command without a flag, so that the container's variable counts. It reports false if the command has no such flag, or
// if it would then ask somebody else.
func (s *Shadowing) Without(argv []string, flag string) ([]string, bool) {
	at := slices.IndexFunc(argv, func(arg string) bool { return arg == flag || strings.HasPrefix(arg, flag+"=") })
	if flag == "" || at < 0 || flag == s.Address && !strings.Contains(argv[at], s.Own) {
		return argv, false
	}
	return slices.Delete(slices.Clone(argv), at, at+1), true
}

func (s *Shadowing) check(place string, port int) []error {
	if s == nil {
		return nil
	}
	errs := s.Answers.check(place+".answers", port)
	if re, err := regexp.Compile(s.Says); err != nil || re.NumSubexp() != 1 {
		errs = append(errs, errors.New(place+".says must be a regular expression with exactly one capture group"))
	}
	return errs
}
