package matrix

import (
	"slices"
	"testing"
)

// A pod only resolves addresses of the IP families that it has itself.
func TestAddFilteredAddresses(t *testing.T) {
	both := Question{want: []string{"10.1.0.4", "fd00::4"}}
	for _, tt := range []struct {
		name           string
		q              Question
		pod, got, want []string
	}{
		{"IPv4 alone", both, []string{"10.2.0.1"}, []string{"10.1.0.4"}, both.want},
		{"IPv6 alone", both, []string{"fd00::1"}, []string{"fd00::4"}, both.want},
		{"both", both, []string{"10.2.0.1", "fd00::1"}, []string{"10.1.0.4"}, []string{"10.1.0.4"}},
		{"another address", both, []string{"10.2.0.1"}, []string{"10.1.0.5"}, []string{"10.1.0.5", "fd00::4"}},
		{"nothing is left", Question{want: []string{"fd00::4"}}, []string{"10.2.0.1"}, nil, nil},
		{"it is told all the same", both, []string{"10.2.0.1"}, both.want, both.want},
	} {
		if got := tt.q.AddFilteredAddresses(tt.pod, tt.got); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}
