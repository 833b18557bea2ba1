package regions

import (
	"reflect"
	"testing"
)

func TestNewSchedulability(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		own     string
		reasons map[string]string
		want    Schedulability
		text    string
	}{
		"its own node comes first": {"c", map[string]string{"a": "", "b": FilterCordoned, "c": ""}, Schedulability{Node: "c"}, "c"},
		"another one":              {"c", map[string]string{"b": "", "a": "", "c": FilterCordoned}, Schedulability{Node: "a"}, "a"},
		"no node at all":           {"a", nil, Schedulability{}, "the cluster has no nodes"},
		"none": {
			"a",
			map[string]string{"e": FilterCordoned, "d": FilterCordoned, "c": FilterNotReady, "b": FilterCordoned, "a": FilterCordoned},
			Schedulability{Bars: []FilterReason{{FilterCordoned, []string{"a", "b", "d", "e"}}, {FilterNotReady, []string{"c"}}}},
			"cordoned: a, b, d and 1 more; not ready: c",
		},
	} {
		if got := *NewSchedulability(test.own, test.reasons); !reflect.DeepEqual(got, test.want) || got.String() != test.text {
			t.Errorf("%s: %+v, %q", name, got, got)
		}
	}
}
