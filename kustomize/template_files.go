package kustomize

import (
	"bytes"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
	"sync"
	"text/template"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/profiles"
)

// renderTemplateDir executes every template in the directory from, and stores the results under to.
func renderTemplateDir(files map[string][]byte, manifests fs.FS, from, to string, v any) error {
	templates, err := readTemplateDir(manifests, from)
	if err != nil {
		return err
	}
	return templates.renderInto(files, to, v)
}

// templateList holds the templates of one directory, sorted by name.
type templateList []*template.Template

func readTemplateDir(manifests fs.FS, from string) (templateList, error) {
	entries, err := fs.ReadDir(manifests, from)
	if err != nil {
		return nil, fmt.Errorf("cannot list the profile's templates: %w", err)
	}
	var out templateList
	for _, e := range entries {
		tmpl, err := readTemplate(manifests, path.Join(from, e.Name()))
		if err != nil {
			return nil, err
		}
		out = append(out, tmpl)
	}
	return out, nil
}

func readTemplate(manifests fs.FS, from string) (*template.Template, error) {
	source, err := fs.ReadFile(manifests, from)
	if err != nil {
		return nil, fmt.Errorf("cannot read the profile's template: %w", err)
	}
	tmpl, err := parseTemplate(path.Base(from), string(source))
	if err != nil {
		return nil, fmt.Errorf("cannot parse the profile's template: %w", err)
	}
	return tmpl, nil
}

//nolint:gochecknoglobals // embedded files are immutable
var sharedTemplates = sync.OnceValues(func() (*template.Template, error) {
	funcs := template.FuncMap{"scalar": formatYAMLScalar, "each": formatReplicaList, "since": imageVersionAtLeast}
	return template.New("shared").Funcs(funcs).ParseFS(profiles.SharedTemplates(), "*.tmpl")
})

// parseTemplate parses a profile's template together with the shared templates.
func parseTemplate(name, source string) (*template.Template, error) {
	shared, err := sharedTemplates()
	if err == nil {
		shared, err = shared.Clone()
	}
	if err != nil {
		return nil, err
	}
	return shared.Option("missingkey=error").New(name).Parse(source)
}

func executeTemplate(tmpl *template.Template, v any) ([]byte, error) {
	var out bytes.Buffer
	err := tmpl.Execute(&out, v)
	return out.Bytes(), err
}

func (ts templateList) renderInto(files map[string][]byte, to string, v any) error {
	for _, tmpl := range ts {
		out, err := executeTemplate(tmpl, v)
		if err != nil {
			return fmt.Errorf("cannot expand the profile's template: %w", err)
		}
		files[path.Join(to, tmpl.Name())] = out
	}
	return nil
}

func renderTemplateFile(files map[string][]byte, manifests fs.FS, from, to string, v any) error {
	tmpl, err := readTemplate(manifests, from)
	if err != nil {
		return err
	}
	out, err := executeTemplate(tmpl, v)
	if err != nil {
		return fmt.Errorf("cannot expand the profile's template: %w", err)
	}
	files[to] = out
	return nil
}

// hyphenatedNamePattern matches most object names. No Boolean or null has a hyphen, and no number starts with a letter.
var hyphenatedNamePattern = regexp.MustCompile(`^[a-z][-a-z0-9.]*$`)

// formatYAMLScalar quotes a string if YAML 1.1 or 1.2 would parse it as a number, a boolean or null.
func formatYAMLScalar(s string) (string, error) {
	if strings.ContainsAny(s, "\r\n") {
		return "", fmt.Errorf("%q contains a line break and cannot be rendered", s)
	}
	if strings.Contains(s, "-") && hyphenatedNamePattern.MatchString(s) {
		return s, nil
	}
	out, err := yaml.Marshal(s)
	if err != nil {
		return "", fmt.Errorf("cannot write %q as YAML: %w", s, err)
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}
