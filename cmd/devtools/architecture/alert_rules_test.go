package architecture

import (
	"os"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"sigs.k8s.io/yaml"
)

func TestEveryAlertHasARunbookAndATest(t *testing.T) {
	const dir, docsAddress = "../../../docs/examples/monitoring/", "https://git.example.com/quorate/"
	data, err := os.ReadFile(dir + "alerts.yaml")
	assert.NilError(t, err)
	tests, err := os.ReadFile(dir + "alerts_test.yaml")
	assert.NilError(t, err)
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert       string
				Annotations map[string]string
			}
		}
	}
	assert.NilError(t, yaml.Unmarshal(data, &file))
	documents, count := readMarkdownFiles(t), 0
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			count++
			page, anchor, _ := strings.Cut(strings.TrimPrefix(rule.Annotations["runbook_url"], docsAddress), "#")
			assert.Check(t, anchor != "" && markdownAnchors(documents[page])[anchor], "%s: no section %s#%s", rule.Alert, page, anchor)
			assert.Check(t, strings.Contains(string(tests), `alertname="`+rule.Alert+`"`), "no test fires %s", rule.Alert)
		}
	}
	assert.Equal(t, count, strings.Count(string(data), "- alert:"))
}
