package architecture

import "testing"

// What the product is built of decides how long whoever begins with it waits: with cold caches all of it is compiled first.
// These packages bring dozens of others along, for little that the product needs of them.
func TestTheProductLeavesHeavyPackagesOut(t *testing.T) {
	listed := goList(t, "-deps", "-json=ImportPath,Imports", "./cmd/quorate")
	for _, p := range listed {
		for heavy, instead := range map[string]string{
			"k8s.io/client-go/informers":            "watch with a reflector (client-go/tools/cache)",
			"k8s.io/client-go/listers":              "keep what a reflector tells",
			"k8s.io/client-go/tools/leaderelection": "elect by regions/kube.Cluster.Elect",
			"testing":                               "only tests know that they are tests",
		} {
			if below(heavy, p.ImportPath) {
				t.Errorf("%s is linked into quorate via %v: %s", p.ImportPath, importers(listed, p.ImportPath), instead)
			}
		}
	}
	if len(listed) < 300 {
		t.Errorf("go list returned only %d packages: the check is incomplete", len(listed))
	}
}

// Where anything calls methods by names that it learns while it runs, as text/template does, the linker keeps every method of every
// type: a binary of 60 MB in place of 42.
func TestTheProductCallsNoMethodByItsName(t *testing.T) {
	for _, s := range product(t) {
		if row, _ := layerOf(layers(), s.pkg()); row.kind == support {
			continue
		}
		for _, imported := range s.imports {
			if imported == "text/template" || imported == "html/template" {
				t.Errorf("%s imports %s, which makes the binary 50% larger: use kustomize for manifests and fmt for text", s.file, imported)
			}
		}
	}
}
