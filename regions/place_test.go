package regions

import (
	"reflect"
	"testing"
)

func TestNewPlace(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		own  string
		bars map[string]string
		want Place
		text string
	}{
		"its own node comes first": {"c", map[string]string{"a": "", "b": BarCordoned, "c": ""}, Place{Node: "c"}, "c"},
		"another one":              {"c", map[string]string{"b": "", "a": "", "c": BarCordoned}, Place{Node: "a"}, "a"},
		"no node at all":           {"a", nil, Place{}, "the cluster has no nodes"},
		"none": {
			"a",
			map[string]string{"e": BarCordoned, "d": BarCordoned, "c": BarNotReady, "b": BarCordoned, "a": BarCordoned},
			Place{Bars: []Bar{{BarCordoned, []string{"a", "b", "d", "e"}}, {BarNotReady, []string{"c"}}}},
			"cordoned: a, b, d and 1 more; not ready: c",
		},
	} {
		if got := *NewPlace(test.own, test.bars); !reflect.DeepEqual(got, test.want) || got.String() != test.text {
			t.Errorf("%s: %+v, %q", name, got, got)
		}
	}
}
