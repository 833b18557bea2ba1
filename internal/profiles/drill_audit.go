package profiles

import (
	"fmt"
	"slices"
)

// WriteLossAudit writes numbers to a database and reads them back, so that a drill can detect lost acknowledged writes.
type WriteLossAudit struct {
	// RunOn is leader if all four commands must run in the current leader. By default they run in one replica that the drill spares.
	RunOn string `yaml:"runOn" json:",omitempty"`
	// Prepare is optional and runs before the first write.
	Prepare *Hook `yaml:"prepare"`
	// Write writes one number, which is {target} in its Argv.
	Write Hook `yaml:"write"`
	// Read prints all written numbers. Its Value matches each of them.
	Read Hook `yaml:"read"`
	// Remove deletes the numbers, and everything that Prepare created.
	Remove Hook `yaml:"remove"`
}

// RunsOnLeader reports whether the commands must run in the current leader. a may be nil.
func (a *WriteLossAudit) RunsOnLeader() bool { return a != nil && a.RunOn == RunOnLeader }

func (a WriteLossAudit) validate(fieldPath string, port int) []error {
	errs := slices.Concat(a.Write.validateWithTarget(fieldPath+".write", port), a.Read.validate(fieldPath+".read", port),
		a.Remove.validate(fieldPath+".remove", port))
	if a.Prepare != nil {
		errs = append(errs, a.Prepare.validate(fieldPath+".prepare", port)...)
	}
	if a.Read.Value == "" || !usesPlaceholder(placeholderTarget, a.Write.Argv...) {
		errs = append(errs, fmt.Errorf("%s: the field \"write\" must contain %s, and the field \"read.value\" is required", fieldPath,
			placeholderTarget))
	}
	return errs
}
