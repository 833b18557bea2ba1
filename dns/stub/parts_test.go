package stub

import (
	"errors"
	"strings"
	"testing"
)

func TestJudge(t *testing.T) {
	t.Parallel()
	present := Part{Cluster: "a", Flavour: Corefile, Edit: Edit{State: Present, Existed: true, Exists: true, Before: "x", After: "x"}}
	absent := Part{Cluster: "b", Flavour: Corefile, Edit: Edit{State: Absent, Exists: true, After: "x"}}
	foreign := Part{Cluster: "c", Flavour: Corefile, Edit: Edit{State: Foreign, Refusal: errors.New("taken")}}
	addOn := Part{Cluster: "d", Flavour: EKS, Edit: Edit{State: Absent, Exists: true, After: "x"}}
	silent := Part{Cluster: "e", Silent: errors.New("refused")}
	for _, tt := range []struct {
		name               string
		parts              []Part
		want               Verdict
		refused, unsettled string // cluster names
	}{
		{"all present", []Part{present, silent}, Settled, "", ""},
		{"one is to be written", []Part{present, absent}, Writable, "", "b"},
		{"one is taken", []Part{absent, foreign}, Refused, "c", "b c"},
		{"an add-on", []Part{addOn}, AddOnWrites, "", "d"},
		{"an add-on among others", []Part{absent, foreign, addOn}, AddOnWrites, "c", "b c d"},
	} {
		named := func(are func(Part) bool) string {
			var names []string
			for _, p := range tt.parts {
				if are(p) {
					names = append(names, p.Cluster)
				}
			}
			return strings.Join(names, " ")
		}
		if got := Judge(tt.parts); got != tt.want || named(Part.Refused) != tt.refused || named(Part.Unsettled) != tt.unsettled {
			t.Errorf("%s: %s, refused in %q, unsettled in %q", tt.name, got, named(Part.Refused), named(Part.Unsettled))
		}
	}
}
