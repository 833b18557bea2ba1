package profiles

import (
	"errors"
	"regexp"
	"slices"
	"strings"
)

// EnvFlagConflict describes a client that exits if a flag and its environment variable are both set. Third-party manifests set such
// variables for interactive use, and an image without a shell cannot unset them.
type EnvFlagConflict struct {
	// Pattern is a regular expression for the client's error. Its group captures the flag in variable form, such as DIAL_TIMEOUT.
	Pattern string `yaml:"pattern"`
	// Address is the client's endpoint flag. It is only dropped in favour of the variable if its value contains LocalAddress.
	Address      string `yaml:"address"`
	LocalAddress string `yaml:"localAddress"`
	// Probe succeeds if any member responds at {host}, and does not use the Address flag. It cannot identify the member.
	Probe Hook `yaml:"probe"`
}

// ConflictingFlag returns the flag named in the client's conflict error, or "".
func (s *EnvFlagConflict) ConflictingFlag(stderr string) string {
	if s == nil {
		return ""
	}
	match := MustPattern(s.Pattern).FindStringSubmatch(stderr)
	if match == nil {
		return ""
	}
	return "--" + strings.ReplaceAll(strings.ToLower(match[1]), "_", "-")
}

// RemoveFlag returns argv without a flag, so that the environment variable applies. It returns false if the flag is absent or if the
// command would then query a different member.
func (s *EnvFlagConflict) RemoveFlag(argv []string, flag string) ([]string, bool) {
	at := slices.IndexFunc(argv, func(arg string) bool { return arg == flag || strings.HasPrefix(arg, flag+"=") })
	if flag == "" || at < 0 || flag == s.Address && !strings.Contains(argv[at], s.LocalAddress) {
		return argv, false
	}
	return slices.Delete(slices.Clone(argv), at, at+1), true
}

func (s *EnvFlagConflict) validate(fieldPath string, port int) []error {
	if s == nil {
		return nil
	}
	errs := s.Probe.validate(fieldPath+".probe", port)
	if re, err := regexp.Compile(s.Pattern); err != nil || re.NumSubexp() != 1 {
		errs = append(errs, errors.New(fieldPath+".pattern must be a regular expression with exactly one capture group"))
	}
	return errs
}
