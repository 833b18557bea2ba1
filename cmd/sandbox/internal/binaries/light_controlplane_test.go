package binaries

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestLightControlPlaneHasRequiredControllersAndFewerPackages(t *testing.T) {
	if os.Getenv("QUORATE_SAMPLE") != "wide" {
		t.Skip("this downloads the source of Kubernetes: run `make test-wide`")
	}
	const pkg = "quorate.dev/quorate/cmd/sandbox/controlplane"
	// Go's test cache does not see the files that `go list` reads. Listing a directory makes the result depend on all its entries.
	for _, dir := range []string{"../../controlplane", "../../controlplane/light"} {
		if _, err := os.ReadDir(dir); err != nil {
			t.Fatal(err)
		}
	}
	out, err := exec.Command("go", "list", "-f", `{{join .Deps " "}}`, "-tags", "controlplane", pkg+"/light", pkg).Output()
	if err != nil {
		t.Fatalf("list the packages of the control planes: %v", err)
	}
	lightLine, fullLine, _ := strings.Cut(string(out), "\n")
	light, full := strings.Fields(lightLine), strings.Fields(fullLine)
	for _, controller := range []string{"job", "cronjob", "ttlafterfinished", "resourcequota"} { // needed by drills, probes and schedules
		if !slices.Contains(light, "k8s.io/kubernetes/pkg/controller/"+controller) {
			t.Errorf("controller %s is missing", controller)
		}
	}
	if len(full)-len(light) < 500 {
		t.Errorf("the demo has %d packages, the full build %d", len(light), len(full))
	}
}
