package profiles

import "errors"

// Voting queries a replica's voter, if that is not the database's own process. The commands work like Hooks.QuorumRead and Hooks.NoQuorum,
// which they replace when quorate counts votes.
type Voting struct {
	// Sidecar is the container that votes.
	Sidecar    string `yaml:"sidecar"`
	QuorumRead Hook   `yaml:"quorumRead"`
	NoQuorum   Hook   `yaml:"noQuorum"`
}

// ContainerName returns "" for a nil Voting, which stands for the database container.
func (v *Voting) ContainerName() string {
	if v == nil {
		return ""
	}
	return v.Sidecar
}

// ReportsParticipation reports whether the profile can show which replicas vote.
func (h Hooks) ReportsParticipation() bool {
	return h.Voting != nil || h.QuorumRead != nil && h.NoQuorum != nil
}

func (h Hooks) validateParticipationHooks(port int) (errs []error) {
	if v := h.Voting; v != nil {
		errs = append(v.QuorumRead.validate("hooks.voting.quorumRead", port), v.NoQuorum.validate("hooks.voting.noQuorum", port)...)
		if v.Sidecar == "" || v.NoQuorum.AlreadyDone == "" {
			errs = append(errs, errors.New(`hooks.voting: the fields "sidecar" and "noQuorum.alreadyDone" are required`))
		}
	}
	if a := h.Acknowledgements; a != nil {
		errs = append(errs, a.validate("hooks.acknowledgements", port)...)
		if !h.ReportsParticipation() {
			errs = append(errs, errors.New("hooks.acknowledgements needs hooks.voting, or else hooks.quorumRead and hooks.noQuorum"))
		}
	}
	return errs
}
