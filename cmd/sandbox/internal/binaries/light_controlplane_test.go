package binaries

import (
	"os/exec"
	"strings"
	"testing"
)

func TestLightControlPlaneHasRequiredControllersAndFewerPackages(t *testing.T) {
	packages := func(dir string) string {
		out, err := exec.Command("go", "list", "-deps", "-tags", "controlplane", "quorate.dev/quorate/cmd/sandbox/"+dir).Output()
		if err != nil {
			t.Fatalf("list the packages of %s: %v", dir, err)
		}
		return string(out)
	}
	light, full := packages("controlplane/light"), packages("controlplane")
	for _, controller := range []string{"job", "cronjob", "ttlafterfinished", "resourcequota"} { // needed by drills, probes and schedules
		if !strings.Contains(light, "\nk8s.io/kubernetes/pkg/controller/"+controller+"\n") {
			t.Errorf("controller %s is missing", controller)
		}
	}
	if lightCount, fullCount := strings.Count(light, "\n"), strings.Count(full, "\n"); fullCount-lightCount < 500 {
		t.Errorf("the demo has %d packages, the full build %d", lightCount, fullCount)
	}
}
