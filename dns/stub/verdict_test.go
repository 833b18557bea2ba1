package stub

import (
	"errors"
	"strings"
	"testing"
)

func TestCombinedVerdict(t *testing.T) {
	t.Parallel()
	present := ClusterEdit{Cluster: "a", Flavour: Corefile, Edit: Edit{
		State: Present, Existed: true, Exists: true, Before: "x",
		After: "x",
	}}
	absent := ClusterEdit{Cluster: "b", Flavour: Corefile, Edit: Edit{State: Absent, Exists: true, After: "x"}}
	foreign := ClusterEdit{Cluster: "c", Flavour: Corefile, Edit: Edit{State: Foreign, Refusal: errors.New("taken")}}
	addOn := ClusterEdit{Cluster: "d", Flavour: EKS, Edit: Edit{State: Absent, Exists: true, After: "x"}}
	unreachable := ClusterEdit{Cluster: "e", Unreachable: errors.New("refused")}
	for _, tt := range []struct {
		name               string
		parts              []ClusterEdit
		want               Verdict
		refused, outOfSync string // cluster names
	}{
		{"all present", []ClusterEdit{present, unreachable}, VerdictUpToDate, "", ""},
		{"one is to be written", []ClusterEdit{present, absent}, VerdictWritable, "", "b"},
		{"one is taken", []ClusterEdit{absent, foreign}, VerdictRefused, "c", "b c"},
		{"an add-on", []ClusterEdit{addOn}, VerdictManualChange, "", "d"},
		{"an add-on among others", []ClusterEdit{absent, foreign, addOn}, VerdictManualChange, "c", "b c d"},
	} {
		clustersWhere := func(matches func(ClusterEdit) bool) string {
			var names []string
			for _, p := range tt.parts {
				if matches(p) {
					names = append(names, p.Cluster)
				}
			}
			return strings.Join(names, " ")
		}
		if got := CombinedVerdict(tt.parts); got != tt.want || clustersWhere(ClusterEdit.IsRefused) != tt.refused ||
			clustersWhere(ClusterEdit.IsOutOfSync) != tt.outOfSync {
			t.Errorf("%s: %s, refused in %q, unsettled in %q", tt.name, got, clustersWhere(ClusterEdit.IsRefused),
				clustersWhere(ClusterEdit.IsOutOfSync))
		}
	}
}
