package simulator

import (
	"fmt"
	"testing"

	"quorate.dev/quorate/regions"
)

func withQuotaEnvVar(w testTopology, quota string) testTopology {
	patch := fmt.Sprintf(`{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: bank}, spec: {template: {spec: {containers: [
  {name: db, env: [{name: ETCD_QUOTA_BACKEND_BYTES, value: "%d"}]}]}}}}`, regions.QuantityBytes(quota))
	return w.withEdit(func(t *regions.Topology) { t.Spec.Patches = []regions.Patch{{Patch: patch}} })
}

// An adopted etcd sets its quota by environment variable. Raising it is an increase, which NOSPACE does not block. v3.5 does not
// report its quota, so the pod template is the only source.
func TestQuotaOfAdoptedEtcd(t *testing.T) {
	recovers := func(image string, fix func(*testSimulator, testTopology) testTopology) func(*testSimulator) {
		return func(f *testSimulator) {
			w := withQuotaEnvVar(adoptedEtcd(3).withImage(image), "4Gi")
			f.mustApply(w, "install")
			if f.setDataSizeAndTryWrite("4Gi") {
				f.t.Fatal("the quota is not reached")
			}
			w = fix(f, w)
			f.mustApply(w, "recover")
			f.assertWritableAgain(w)
		}
	}
	raise := func(_ *testSimulator, w testTopology) testTopology { return withQuotaEnvVar(w, "8Gi") }
	defragment := func(f *testSimulator, w testTopology) testTopology {
		f.mutateLocked(func() { f.asEtcd().backend.dataBytes = regions.QuantityBytes("3Gi") })
		return w
	}
	const old = "example.com/etcd:v3.5.36"
	runScenarios(t, map[string]func(*testSimulator){
		"raised": recovers(etcdImageV1, raise), "defragmented": recovers(etcdImageV1, defragment),
		"v3.5 raised": recovers(old, raise), "v3.5 defragmented": recovers(old, defragment),
	})
}
