package hooks

import (
	"fmt"
	"slices"
	"strings"
)

// Audit writes numbers to a database and reads them back, so that a drill can detect lost acknowledged writes.
type Audit struct {
	// Prepare is optional and runs before the first write.
	Prepare *Hook `yaml:"prepare"`
	// Write writes one number, which is {target} in its Argv.
	Write Hook `yaml:"write"`
	// Read prints all written numbers. Its Value matches each of them.
	Read Hook `yaml:"read"`
	// Remove deletes the numbers, and everything that Prepare created.
	Remove Hook `yaml:"remove"`
}

func (a Audit) check(place string, port int) []error {
	errs := slices.Concat(a.Write.checkAbout(place+".write", port), a.Read.check(place+".read", port),
		a.Remove.check(place+".remove", port))
	if a.Prepare != nil {
		errs = append(errs, a.Prepare.check(place+".prepare", port)...)
	}
	if a.Read.Value == "" || !strings.Contains(strings.Join(a.Write.Argv, " "), targetDecimal) {
		errs = append(errs, fmt.Errorf("%s: the field \"write\" must contain %s, and the field \"read.value\" is required", place,
			targetDecimal))
	}
	return errs
}
