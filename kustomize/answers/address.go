package answers

import (
	"fmt"

	"quorate.dev/quorate/kustomize"
)

// ReadAddress finds the replica host in the member list, and returns its member ID and whether its peer address is up to date. An
// outdated address that must not be changed yet is an error.
func ReadAddress(how kustomize.Address, stdout, host string, port int) (member string, right bool, err error) {
	rows, err := readRows(how.Rows, stdout)
	if err != nil {
		return "", false, fmt.Errorf("the member list %w", err)
	}
	name := how.Name(host, port)
	for _, r := range rows {
		if r.text(how.Key) != name {
			continue
		}
		right = r.text(how.Column) == how.Wanted(host, port)
		if !right && r.isTrue(how.Unless) {
			return "", false, fmt.Errorf("member %s is still a learner (a non-voting member); its address cannot change until it is "+
				"promoted", name)
		}
		return r.text(how.Member), right, nil
	}
	return "", false, fmt.Errorf("%s is not in the member list", name)
}
