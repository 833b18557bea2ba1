package kustomize

import (
	"strings"
	"testing"
	"text/template"
)

func TestTemplateOutputMatchesTextTemplate(t *testing.T) {
	const text = `{{/* Nothing is written of this. */ -}}
{{define "part"}}
{{- if .DNSServers}} part of {{.Name}}{{range .DNSServers}} {{$.Name}}:{{.}}{{end}}{{end}}
{{- end}}
name: {{scalar .Name}} {{scalar "yes"}} {{print .Name "-" .Ports.http 1}}
{{- range $name, $quantity := .Limits}}
  {{$name}}: {{scalar $quantity}}
{{- else}}
  no limits
{{- end}}
{{- range $i, $pool := .Pools}} {{$i}}{{$pool.Name}}{{.Replicas}}{{end}}
{{- range $server := .DNSServers}} {{$server}}{{end}}
{{- template "part" .}}
{{- if or .Zone .Limits}} zone or limits{{else if not .PerZone}} neither{{else}} per zone{{end}}
{{- if eq .ZoneSource "none"}} none{{end}}
{{- if gt (len .DNSServers) 1}} {{index .DNSServers 1}}{{end}}
{{- if index .Limits "cpu"}} cpu{{end}}
{{each .Replicas "{pod}:{port}" .Ports.http}}
`
	stdlib := template.Must(template.New("t").Option("missingkey=error").Funcs(template.FuncMap{
		"scalar": formatYAMLScalar,
		"each":   formatReplicaList,
	}).Parse(text))
	custom, err := parseTemplate("t", text)
	if err != nil {
		t.Fatal(err)
	}
	ports, replicas := map[string]int{"http": 8080}, []string{"bank-0.use1.bank.example.com", "bank-1.use1.bank.example.com"}
	for name, v := range map[string]templateValues{
		"little": {Name: "12", Ports: ports},
		"much": {
			Name: "bank", Ports: ports, Replicas: replicas, ZoneSource: "none", PerZone: true,
			Limits:     map[string]string{"memory": "1Gi", "cpu": "1"},
			DNSServers: []string{"10.0.0.1", "10.0.0.2"}, Pools: []poolValues{{Name: "a", Replicas: 2}, {Name: "b"}},
		},
		"per zone": {Name: "bank", Ports: ports, PerZone: true, DNSServers: []string{"::1"}},
	} {
		var want strings.Builder
		if err := stdlib.Execute(&want, v); err != nil {
			t.Fatal(err)
		}
		if got, err := custom.execute(v); err != nil || string(got) != want.String() {
			t.Errorf("%s: %v\n%s\nwant\n%s", name, err, got, want.String())
		}
	}
}

func TestInvalidTemplatesReportPosition(t *testing.T) {
	for _, source := range []string{
		`{{.Nothing}}`, `{{.Ports.nothing}}`, `{{.Name.More}}`, `{{scalar}}`, `{{scalar 1}}`, `{{scalar .Ports}}`,
		`{{index .DNSServers 0}}`, `{{index .Name 0}}`, `{{template "nothing" .}}`, `{{template "names"}}`, `{{.Name | scalar}}`,
		`{{$x := .Name}}`, `{{with .Name}}{{.}}{{end}}`, `{{if .Nothing}}{{end}}`, `{{range .Nothing}}{{end}}`,
		`{{range .Replicas}}{{break}}{{end}}`, `{{scalar "two\nlines"}}`, `{{nil}}`, `{{true}}`,
	} {
		m, err := parseTemplate("t", "a\n"+source)
		if err == nil {
			_, err = m.execute(templateValues{Name: "bank", Replicas: []string{"a"}})
		}
		if err == nil || !strings.Contains(err.Error(), "t:2") && !strings.Contains(err.Error(), `"nothing"`) {
			t.Errorf("%s: %v", source, err)
		}
	}
}

// Templates cannot call methods, so the error for an unknown name must not suggest that they can.
func TestExpansionReportsUnknownFieldOrKey(t *testing.T) {
	for _, v := range []any{templateValues{}, map[string]int{}} {
		if _, err := lookupFieldPath(v, []string{"Missing"}); err == nil || !strings.HasSuffix(err.Error(), "has no field or key Missing") {
			t.Errorf("%T: %v", v, err)
		}
	}
}
