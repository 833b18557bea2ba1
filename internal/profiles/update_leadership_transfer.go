package profiles

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
)

// LeadershipTransfer moves leadership away from a replica before it restarts, so that clients need not wait for an election.
type LeadershipTransfer struct {
	// Query queries a replica, in its own pod, for its member ID and the leader.
	Query LeaderQuery `yaml:"query"`
	// Transfer makes another member the leader, and runs in the leader's pod. In its Argv, {target} is the member ID that Query returns,
	// and {target:hex} is that ID in hexadecimal. Without either, it is a step-down: the database elects the successor. It is optional.
	Transfer Hook `yaml:"transfer"`
	// MaxLag is the highest replication lag of a switchover's target, in the query's PositionUnit. Without it, the lag is only shown.
	MaxLag *int64 `yaml:"maxLag" json:"-"`
	// TakeOver lets `quorate switchover` work while there is no leader that can commit. It is optional.
	TakeOver *TakeOver `yaml:"takeOver" json:"-"`
}

// TakeOver makes a follower the leader while the leader's server is down or stalled. Both commands run in that follower's pod.
type TakeOver struct {
	// Check changes nothing, and fails with the reason unless the replica has every acknowledged write and can serve.
	Check Hook `yaml:"check"`
	// Run must check that again.
	Run Hook `yaml:"run"`
	// FencesLeader declares that Run is also safe while a leader that cannot commit is still running.
	FencesLeader bool `yaml:"fencesLeader"`
}

// CanTransfer reports whether the profile has a command that moves leadership.
func (h *LeadershipTransfer) CanTransfer() bool { return h != nil && len(h.Transfer.Argv) > 0 }

// IsStepDown reports whether the transfer command cannot name the successor.
func (h *LeadershipTransfer) IsStepDown() bool {
	return h.CanTransfer() && !usesTarget(h.Transfer.Argv...)
}

// CanChooseLeader reports whether the transfer command can name the successor.
func (h *LeadershipTransfer) CanChooseLeader() bool { return h.DescribeLimit() == "" }

// DescribeLimit returns why the profile cannot make a given replica the leader, or "".
func (h *LeadershipTransfer) DescribeLimit() string {
	switch {
	case h == nil:
		return "it describes no single leader"
	case !h.CanTransfer():
		return "it has no command that transfers leadership"
	case h.IsStepDown():
		return "the leader can step down, but cannot choose its successor"
	}
	return ""
}

// LeaderQuery is a command that prints one row, as in HealthTable, about the replica in which it runs.
type LeaderQuery struct {
	Hook `yaml:",inline"`
	// Format is as in HealthTable, and defaults to json.
	Format     string `yaml:"format"`
	Rows       string `yaml:"rows"`
	RowOptions `yaml:",inline"`
	// Member is the column with the replica's member ID. If the output has none, MemberValue is that ID, with the placeholders of Hook.
	// The default is {host}.
	Member      string `yaml:"member"`
	MemberValue string `yaml:"memberValue"`
	// Leader is the column with the leader's member ID. It is missing, zero or empty if there is no leader.
	Leader string `yaml:"leader"`
	// IsLeader is a condition that only the leader's row meets. Without it, the leader is the replica whose member ID equals Leader.
	IsLeader RowCondition `yaml:"isLeader"`
	// Learner is the column that is true if the replica has no vote.
	Learner string `yaml:"learner" json:"-"`
	// Position is the column with the replica's position in the replicated log, as an integer. Its replication lag is the leader's
	// position minus its own.
	Position string `yaml:"position" json:"-"`
	// PositionUnit is what Position counts: entries or bytes.
	PositionUnit string `yaml:"positionUnit" json:"-"`
}

// Shape returns the fields that describe the output.
func (q LeaderQuery) Shape() OutputShape {
	return OutputShape{cmp.Or(q.Format, FormatJSON), q.Rows, q.RowOptions}
}

func (q LeaderQuery) validate(fieldPath string, port int) []error {
	errs := slices.Concat(q.Hook.validate(fieldPath, port), q.Shape().validate(fieldPath, port, true),
		q.IsLeader.validate(fieldPath+".isLeader", port, true), validatePlaceholders(fieldPath+".memberValue", q.MemberValue, port))
	if q.Member != "" && q.MemberValue != "" {
		errs = append(errs, errors.New(fieldPath+`.memberValue: cannot be combined with "member"`))
	}
	if q.Position+q.PositionUnit != "" && (q.Position == "" || !slices.Contains([]string{"entries", "bytes"}, q.PositionUnit)) {
		errs = append(errs, errors.New(fieldPath+`: set "position" together with "positionUnit", which is "entries" or "bytes"`))
	}
	if len(q.IsLeader) == 0 && (q.Leader == "" || q.Member+q.MemberValue == "") {
		errs = append(errs, errors.New(fieldPath+`: set "isLeader", or set "leader" together with "member" or "memberValue"`))
	}
	return errs
}

// Placeholders for the target member in an argv.
const (
	placeholderTarget    = "{target}"
	placeholderTargetHex = "{target:hex}"
)

func usesTarget(argv ...string) bool {
	return usesPlaceholder(placeholderTarget, argv...) || usesPlaceholder(placeholderTargetHex, argv...)
}

// CommandFor returns the argv of a command that targets a member and runs on the replica host. It fails if the command uses {target:hex}
// and member is not a 64-bit number.
func (h Hook) CommandFor(host string, port int, member string) ([]string, error) {
	hex := ""
	if usesPlaceholder(placeholderTargetHex, h.Argv...) {
		n, err := strconv.ParseUint(member, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("cannot convert member ID %q to hexadecimal for %q: %w", member, DescribeCommand(h.Argv), err)
		}
		hex = strconv.FormatUint(n, 16)
	}
	argv := h.Command(host, port)
	for i := range argv {
		argv[i] = ReplacePlaceholders(argv[i], placeholderTargetHex, hex, placeholderTarget, member)
	}
	return argv, nil
}

func (h *LeadershipTransfer) validate(fieldPath string, port int) []error {
	errs := h.Query.validate(fieldPath+".query", port)
	if h.MaxLag != nil && (*h.MaxLag < 0 || h.Query.Position == "") {
		errs = append(errs, errors.New(fieldPath+`.maxLag: requires "query.position", and must not be negative`))
	}
	if t := h.TakeOver; t != nil {
		errs = slices.Concat(errs, t.Check.validate(fieldPath+".takeOver.check", port), t.Run.validate(fieldPath+".takeOver.run", port))
	}
	if h.CanTransfer() {
		errs = append(errs, h.Transfer.validateWithTarget(fieldPath+".transfer", port)...)
	}
	return errs
}

// validateWithTarget validates a hook that may use the {target} placeholders.
func (h Hook) validateWithTarget(fieldPath string, port int) []error {
	plain := h
	plain.Argv = make([]string, len(h.Argv))
	for i, arg := range h.Argv {
		plain.Argv[i] = ReplacePlaceholders(arg, placeholderTargetHex, "", placeholderTarget, "")
	}
	return plain.validate(fieldPath, port)
}
