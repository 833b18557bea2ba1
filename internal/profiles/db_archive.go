package profiles

import (
	"errors"
	"path"
	"slices"
)

// The placeholders of Archive.
const (
	PlaceholderRequest = "{request}"
	PlaceholderSource  = "{source}"
	PlaceholderDataDir = "{dataDir}"
)

// Archive describes a database that archives its log and its backups to a repository. Package archive has the protocol.
type Archive struct {
	// Run performs the {request}, which is one JSON object, in a running replica. The replica need not be ready.
	Run Hook `yaml:"run"`
	// Check is optional. It tests the repository of the {request} in a temporary pod of each cluster, before a replica uses it.
	Check *Hook `yaml:"check" json:",omitempty"`
	// Copy runs in a helper pod, with an empty environment. It copies a survivor's data from {source} to {dataDir}, and prints its
	// position.
	Copy Hook `yaml:"copy"`
	// DataDirectory is where the database container mounts the volume that Copy reads.
	DataDirectory string `yaml:"dataDirectory"`
	// Required are the options that spec.archive.repository must have.
	Required []string `yaml:"required"`
	// Expected has, for an option as NAME=VALUE, the further options that it needs. Their absence is a warning: the Secret may have them.
	Expected map[string][]string `yaml:"expected" json:",omitempty"`
	// Example is a value of spec.archive.repository, which `quorate init` writes as a comment for a profile with built-in manifests.
	Example string `yaml:"example" json:"-"`
	// Repository are the rules for spec.archive.repository. Each sees one option as NAME=VALUE.
	Repository []ValueRule `yaml:"repository"`
}

func (a *Archive) validate(fieldPath string, port int) []error {
	if a == nil {
		return nil
	}
	errs := slices.Concat(a.Run.WithPlaceholders(PlaceholderRequest, "").validate(fieldPath+".run", port),
		a.Copy.WithPlaceholders(PlaceholderSource, "", PlaceholderDataDir, "").validate(fieldPath+".copy", port),
		validateValueRules(fieldPath+".repository", a.Repository))
	if a.Check != nil {
		errs = append(errs, a.Check.WithPlaceholders(PlaceholderRequest, "").validate(fieldPath+".check", port)...)
		if a.Check.HTTP != nil || a.Check.Container != "" {
			errs = append(errs, errors.New(fieldPath+`.check: supports only "argv" and "timeout"`))
		}
	}
	if !usesPlaceholder(PlaceholderRequest, a.Run.Argv...) || !path.IsAbs(a.DataDirectory) {
		errs = append(errs, errors.New(fieldPath+": run.argv must contain "+PlaceholderRequest+", and dataDirectory must be absolute"))
	}
	return errs
}
