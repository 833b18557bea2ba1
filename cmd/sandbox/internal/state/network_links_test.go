package state

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestBandwidthIsParsedAndPrinted(t *testing.T) {
	for text, want := range map[string]struct {
		rate    Bandwidth
		printed string
	}{
		"1kbit": {1e3, "1kbit"}, "100mbit": {1e8, "100mbit"}, "2.5Gbit": {25e8, "2.5gbit"}, "1500kbit": {15e5, "1.5mbit"},
		"0": {0, "unlimited"}, "unlimited": {0, "unlimited"},
	} {
		got := Bandwidth(7)
		if err := got.Set(text); err != nil || got != want.rate || got.String() != want.printed {
			t.Errorf("%s: %d, printed as %s, %v", text, got, got, err)
		}
	}
	for _, text := range []string{"", "100", "5000", "mbit", "100MB", "100mbps", "-1mbit", "0.5kbit", "101gbit", "nanmbit", "infgbit"} {
		if err := new(Bandwidth).Set(text); err == nil || !strings.Contains(err.Error(), "such as 100mbit") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestSetLinkReplacesOrRemovesOnlyItsPair(t *testing.T) {
	spec, other := &Spec{}, NetworkLink{A: "a", B: "c", RTT: time.Second}
	spec.SetLink(other)
	spec.SetLink(NetworkLink{A: "b", B: "a", RTT: time.Second})
	replacement := NetworkLink{A: "a", B: "b", Bandwidth: mbit}
	spec.SetLink(replacement)
	if !slices.Equal(spec.Links, []NetworkLink{replacement, other}) || spec.FindLink("b", "a") != replacement {
		t.Errorf("after replacing: %+v", spec.Links)
	}
	spec.SetLink(NetworkLink{A: "b", B: "a"})
	if !slices.Equal(spec.Links, []NetworkLink{other}) {
		t.Errorf("after removing: %+v", spec.Links)
	}
}
