package fleet

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// A name server hears of a pod in order: the address of its last start does not arrive after its end.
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
