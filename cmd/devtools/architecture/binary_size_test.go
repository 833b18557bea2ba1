package architecture

import "testing"

// These packages pull in dozens of others for little benefit, which slows down every build with a cold cache.
func TestBinaryExcludesHeavyDependencies(t *testing.T) {
	listed := goList(t, "-deps", "-json=ImportPath,Imports", "./cmd/quorate")
	for _, p := range listed {
		for heavy, instead := range map[string]string{
			"k8s.io/client-go/informers":            "watch with a reflector (client-go/tools/cache)",
			"k8s.io/client-go/listers":              "keep what a reflector tells",
			"k8s.io/client-go/tools/leaderelection": "elect by regions/kube.Cluster.Elect",
			"testing":                               "only tests know that they are tests",
		} {
			if isWithinLibrary(heavy, p.ImportPath) {
				t.Errorf("%s is linked into quorate via %v: %s", p.ImportPath, directImporters(listed, p.ImportPath), instead)
			}
		}
	}
	if len(listed) < 300 {
		t.Errorf("go list returned only %d packages: the check is incomplete", len(listed))
	}
}
