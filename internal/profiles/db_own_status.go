package profiles

import (
	"cmp"
	"errors"
)

// OwnStatusQuery reads one member's local view of a database with a single quorum group. Its commands work without a quorum, and
// contact no other member.
type OwnStatusQuery struct {
	// Status prints one row. Format, which defaults to json, and Rows are as in HealthTable.
	Status     Hook   `yaml:"status"`
	Format     string `yaml:"format"`
	Rows       string `yaml:"rows"`
	RowOptions `yaml:",inline"`
	// DatabaseID, Member, Revision and Learner are columns of that row. Leader is missing or zero if the member has no leader.
	DatabaseID string `yaml:"databaseID"`
	Member     string `yaml:"member"`
	Leader     string `yaml:"leader"`
	Revision   string `yaml:"revision"`
	Learner    string `yaml:"learner"`
	// Members prints the member's own list in the format of Members.List. Its Value captures the database ID.
	Members Hook `yaml:"members"`
}

// Shape returns the fields that describe the output of Status.
func (q *OwnStatusQuery) Shape() OutputShape {
	return OutputShape{cmp.Or(q.Format, FormatJSON), q.Rows, q.RowOptions}
}

func (q *OwnStatusQuery) validate(fieldPath string, port int) []error {
	if q == nil {
		return nil
	}
	errs := append(q.Status.validate(fieldPath+".status", port), q.Members.validate(fieldPath+".members", port)...)
	errs = append(errs, q.Shape().validate(fieldPath, port, false)...)
	if q.DatabaseID == "" || q.Member == "" || q.Leader == "" || q.Members.Value+q.Members.ValueField == "" {
		errs = append(errs, errors.New(fieldPath+`: the fields "databaseID", "member", "leader" and "members.value" are required`))
	}
	return errs
}
