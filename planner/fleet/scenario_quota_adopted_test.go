package fleet

import (
	"fmt"
	"testing"

	"quorate.dev/quorate/regions"
)

func withQuotaVariable(w wanted, quota string) wanted {
	patch := fmt.Sprintf(`{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: bank}, spec: {template: {spec: {containers: [
  {name: db, env: [{name: ETCD_QUOTA_BACKEND_BYTES, value: "%d"}]}]}}}}`, regions.Bytes(quota))
	return w.and(func(t *regions.Topology) { t.Spec.Patches = []regions.Patch{{Patch: patch}} })
}

// An adopted etcd sets its quota by environment variable. Raising it is an increase, which NOSPACE does not block. v3.5 does not
// report its quota, so the pod template is the only source.
func TestQuotaOfAdoptedEtcd(t *testing.T) {
	recovers := func(image string, fix func(*fleet, wanted) wanted) func(*fleet) {
		return func(f *fleet) {
			w := withQuotaVariable(adoptedEtcd(3).at(image), "4Gi")
			f.mustApply(w, "install")
			if f.holds("4Gi") {
				f.t.Fatal("the quota is not reached")
			}
			w = fix(f, w)
			f.mustApply(w, "recover")
			f.writesAgain(w)
		}
	}
	raise := func(_ *fleet, w wanted) wanted { return withQuotaVariable(w, "8Gi") }
	defragment := func(f *fleet, w wanted) wanted {
		f.do(func() { f.etcd().space.data = regions.Bytes("3Gi") })
		return w
	}
	const old = "example.com/etcd:v3.5.36"
	scenarios(t, map[string]func(*fleet){
		"raised": recovers(etcdOne, raise), "defragmented": recovers(etcdOne, defragment),
		"v3.5 raised": recovers(old, raise), "v3.5 defragmented": recovers(old, defragment),
	})
}
