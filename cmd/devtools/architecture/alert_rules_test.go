package architecture

import (
	"os"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"sigs.k8s.io/yaml"
)

func TestEveryAlertHasATest(t *testing.T) {
	const dir = "../../../docs/examples/monitoring/"
	data, err := os.ReadFile(dir + "alerts.yaml")
	assert.NilError(t, err)
	tests, err := os.ReadFile(dir + "alerts_test.yaml")
	assert.NilError(t, err)
	var file struct {
		Groups []struct {
			Rules []struct{ Alert string }
		}
	}
	assert.NilError(t, yaml.Unmarshal(data, &file))
	count := 0
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			count++
			assert.Check(t, strings.Contains(string(tests), `alertname="`+rule.Alert+`"`), "no test fires %s", rule.Alert)
		}
	}
	assert.Equal(t, count, strings.Count(string(data), "- alert:"))
}
