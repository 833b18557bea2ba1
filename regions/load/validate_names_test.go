package load

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/regions"
)

// These names can exceed the limit even if the replicas' names are short.
func TestSRVAndSOANameLengthLimits(t *testing.T) {
	good := string(mustReadFile(t, "../testdata/good/smallest.yaml"))
	good = strings.NewReplacer("name: shop", "name: s", "name: berlin", "name: b", "{name: b1,", "{name: c,").Replace(good)
	for length, want := range map[int][]string{
		229: nil, 230: {"_<port>._tcp."}, 242: {"_<port>._tcp."}, 243: {"hostmaster.", "_<port>._tcp."},
	} {
		zone := strings.Repeat("zzzzzzzzz.", 30)[:length-1] + "z"
		_, problems := Parse([]byte(strings.Replace(good, "shop.example.com", zone, 1)), "topology.yaml")
		problems = slices.DeleteFunc(problems, func(p regions.Problem) bool { return p.Code != codeNameTooLong })
		if !slices.EqualFunc(problems, want, func(p regions.Problem, name string) bool { return strings.Contains(p.String(), name) }) {
			t.Errorf("a zone of %d characters: %v, want %v", length, problems, want)
		}
	}
}
