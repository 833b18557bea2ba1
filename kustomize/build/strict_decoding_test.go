package build_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"

	"quorate.dev/quorate/kustomize/build"
)

// The API server would silently drop an unknown field.
func TestBuiltObjectsHaveNoUnknownFields(t *testing.T) {
	for _, name := range []string{"one", "three", "streams", "inside"} {
		r := renderTestdata(t, name)
		for _, o := range r.Overlays {
			stream, err := build.Build(r.Files, o.Dir)
			if err != nil {
				t.Fatal(err)
			}
			objects, err := build.Objects(stream)
			if err != nil {
				t.Fatal(err)
			}
			for _, object := range objects {
				assertDecodesStrictly(t, o.Dir, object)
			}
		}
	}
}

func assertDecodesStrictly(t *testing.T, dir string, object map[string]any) {
	t.Helper()
	typed, err := scheme.Scheme.New(schema.FromAPIVersionAndKind(object["apiVersion"].(string), object["kind"].(string)))
	if err != nil {
		t.Errorf("%s: %v", dir, err)
		return
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(object, typed, true); err != nil {
		t.Errorf("%s: %s: %v", dir, object["kind"], err)
	}
}
