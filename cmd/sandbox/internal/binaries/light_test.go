package binaries

import (
	"os/exec"
	"strings"
	"testing"
)

func TestTheDemoHasItsControllersAndIsLight(t *testing.T) {
	packages := func(of string) string {
		out, err := exec.Command("go", "list", "-deps", "-tags", "controlplane", "quorate.dev/quorate/cmd/sandbox/"+of).Output()
		if err != nil {
			t.Fatalf("list the packages of %s: %v", of, err)
		}
		return string(out)
	}
	light, whole := packages("controlplane/light"), packages("controlplane")
	for _, controller := range []string{"job", "cronjob", "ttlafterfinished", "resourcequota"} { // needed by drills, probes and schedules
		if !strings.Contains(light, "\nk8s.io/kubernetes/pkg/controller/"+controller+"\n") {
			t.Errorf("controller %s is missing", controller)
		}
	}
	if few, all := strings.Count(light, "\n"), strings.Count(whole, "\n"); all-few < 500 {
		t.Errorf("the demo has %d packages, the full build %d", few, all)
	}
}
