//go:build soak

package containers

import (
	"strings"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// The commands that `quorate status` prints work verbatim, and make a full etcd with TLS writable again without a larger quota.
func TestRoomAsStatusSays(t *testing.T) {
	d := newDeployment(t, "roomy", 3)
	d.write(func(s *settings) { s.DataQuota, s.Secure = "1Mi", true })
	d.apply()
	d.fillsWithLiveData()

	// The first status suggests the deletion, and the second has the revision to compact to.
	for _, typed := range [][]string{{"-- del "}, {"-- compact ", "-- defrag ", " disarm"}} {
		var page string
		eventually(t, "status shows the recovery steps", func() string { // on a busy machine the database query may time out
			if page = d.expect(0, "status").Stdout; strings.Contains(page, typed[0]) {
				return ""
			}
			return page
		})
		for _, word := range typed {
			d.types(page, word)
		}
	}
	if !d.puts(0) || !d.puts(1) {
		t.Error("the database still rejects writes")
	}
	if after := d.fullness(); after.Alarm != "" || after.Way.Field != "" {
		t.Errorf("status afterwards: %+v", after)
	}
}

// types runs the commands in the status output that contain keyword.
func (d *deployment) types(page, word string) {
	d.t.Helper()
	ran := false
	for line := range strings.Lines(page) {
		words, is := strings.CutPrefix(line, "    quorate ")
		if !is || !strings.Contains(line, word) {
			continue
		}
		cmd := d.command()
		cmd.Args, ran = append(cmd.Args, strings.Fields(strings.Replace(words, "PREFIX", "live/", 1))...), true
		if r := subprocess.Run(d.t, cmd); r.Code != 0 {
			d.t.Fatalf("%s: exit %d\n%s", line, r.Code, r.Stderr)
		}
	}
	if !ran {
		d.t.Fatalf("the status has no command with %q", word)
	}
}
