package profiles

import "errors"

// Import describes a database that can copy another server's data while that keeps running. Package dbimport has the protocol.
type Import struct {
	// Run performs the {request}, which is one JSON object, in the leader.
	Run Hook `yaml:"run"`
}

func (i *Import) validate(fieldPath string, port int, leader *LeadershipTransfer) []error {
	if i == nil {
		return nil
	}
	errs := i.Run.WithPlaceholders(PlaceholderRequest, "").validate(fieldPath+".run", port)
	if !usesPlaceholder(PlaceholderRequest, i.Run.Argv...) || leader == nil {
		errs = append(errs, errors.New(fieldPath+": run.argv must contain "+PlaceholderRequest+
			", and hooks.leadershipTransfer is required"))
	}
	return errs
}
