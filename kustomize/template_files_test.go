package kustomize

import (
	"strings"
	"testing"
)

func TestInvalidTemplatesReportPosition(t *testing.T) {
	for _, source := range []string{
		`{{.Nothing}}`, `{{.Ports.nothing}}`, `{{.Name.More}}`, `{{scalar}}`, `{{scalar 1}}`, `{{scalar .Ports}}`,
		`{{index .DNSServers 0}}`, `{{template "nothing" .}}`,
		`{{if .Nothing}}{{end}}`, `{{range .Nothing}}{{end}}`, `{{scalar "two\nlines"}}`,
	} {
		m, err := parseTemplate("t", "a\n"+source)
		if err == nil {
			_, err = executeTemplate(m, templateValues{Name: "bank", Replicas: []string{"a"}})
		}
		if err == nil || !strings.Contains(err.Error(), "t:2") && !strings.Contains(err.Error(), `"nothing"`) {
			t.Errorf("%s: %v", source, err)
		}
	}
}
