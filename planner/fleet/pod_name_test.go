package fleet

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// The address of a pod that has just started must not reach the DNS server after the pod's deletion.
func TestTheNameOfAPodThatEndsAsItStarts(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		for ordinal := 10; ordinal < 30; ordinal++ {
			p := &pod{id: bankIn("east", ordinal), ip: "192.0.2.1"}
			f.do(func() {
				p.set = f.clusters["east"].sets["bank"]
				p.publish()
				p.gone = true
				p.publish()
			})
			time.Sleep(f.opts.nameLag + time.Second)
			f.look(func() { assert.Check(f.t, f.database.published[p.name()] == "", p.id) })
		}
	})
}
