package hooks

import (
	"fmt"
	"strconv"
	"strings"
)

// Handover moves the leadership of a database away from a replica that is about to restart, so that clients do not have to wait
// for an election.
type Handover struct {
	// Ask asks a replica, inside its own container, which member it is and who leads.
	Ask Ask `yaml:"ask"`
	// Move makes another member the leader. It runs in the leader's container. In its Argv, {target} is the member as Ask reads
	// it, and {target:hex} is the same number in hexadecimal.
	Move Hook `yaml:"move"`
}

// Ask is a command whose JSON answer is about the replica in which it runs. The answer has a list with one row, as in Table.
type Ask struct {
	Hook `yaml:",inline"`
	Rows string `yaml:"rows"`
	// Member and Leader are columns, as in Table: the member that the replica is, and the one that it follows. If both are
	// equal, the replica leads. Leader is missing, zero or empty if there is none.
	Member string `yaml:"member"`
	Leader string `yaml:"leader"`
}

// The placeholders for the member of a handover, in an argument vector.
const (
	targetDecimal = "{target}"
	targetHex     = "{target:hex}"
)

// CommandFor returns the argument vector for a command about a member, run on the replica with that stable name. It fails if
// the member is needed in hexadecimal but is not a 64-bit number.
func (h Hook) CommandFor(host string, port int, member string) ([]string, error) {
	hex := ""
	if strings.Contains(strings.Join(h.Argv, "\x00"), targetHex) {
		n, err := strconv.ParseUint(member, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("cannot convert member ID %q to hexadecimal for %q: %w", member, strings.Join(h.Argv, " "), err)
		}
		hex = strconv.FormatUint(n, 16)
	}
	argv := h.Command(host, port)
	for i := range argv {
		argv[i] = strings.NewReplacer(targetHex, hex, targetDecimal, member).Replace(argv[i])
	}
	return argv, nil
}

func (h Handover) check(place string, port int) []error {
	errs := h.Ask.Hook.check(place+".ask", port)
	if h.Ask.Member == "" || h.Ask.Leader == "" {
		errs = append(errs, fmt.Errorf("%s.ask: the fields \"member\" and \"leader\" are required", place))
	}
	errs = append(errs, h.Move.checkAbout(place+".move", port)...)
	if !strings.Contains(strings.Join(h.Move.Argv, " "), "{target") {
		errs = append(errs, fmt.Errorf("%s.move.argv must contain %s, the member that leadership is transferred to", place, targetDecimal))
	}
	return errs
}

// checkAbout checks a hook that is about a member.
func (h Hook) checkAbout(place string, port int) []error {
	plain := h
	plain.Argv = make([]string, len(h.Argv))
	for i, arg := range h.Argv {
		plain.Argv[i] = strings.NewReplacer(targetHex, "", targetDecimal, "").Replace(arg)
	}
	return plain.check(place, port)
}
