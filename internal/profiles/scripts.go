package profiles

import (
	"errors"
	"regexp"
	"slices"
)

// Scripts describes a ConfigMap with files that the profile's commands run. Running pods get its changes without a restart, so quorate
// updates and tests it in one cluster at a time.
type Scripts struct {
	// ConfigMapSuffix follows the deployment's name in the name of the ConfigMap.
	ConfigMapSuffix string `yaml:"configMapSuffix"`
	// Checksums prints the SHA-256 checksums of the mounted files, as sha256sum does. It must not depend on those files.
	Checksums Hook `yaml:"checksums"`
	// SelfTest fails if the mounted files are broken. It must pass while the database is down.
	SelfTest Hook `yaml:"selfTest"`
}

var configMapSuffixPattern = regexp.MustCompile(`^(-[a-z0-9]+)+$`)

func (s *Scripts) validate(fieldPath string, port int) []error {
	if s == nil {
		return nil
	}
	errs := slices.Concat(s.Checksums.validate(fieldPath+".checksums", port), s.SelfTest.validate(fieldPath+".selfTest", port))
	if !configMapSuffixPattern.MatchString(s.ConfigMapSuffix) {
		errs = append(errs, errors.New(fieldPath+".configMapSuffix: must be a hyphen and a lower-case name, such as -scripts"))
	}
	return errs
}
