package kustomize

import (
	"fmt"
	"path"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions/load"
)

// loadComponent reads a component and everything that it includes. All of it must be local, because remote content
// could change after the plan is approved.
func (r *referencedFileReader) loadComponent(dir string) error {
	if err := r.loadKustomizeDir(dir); err != nil {
		return err
	}
	file := findKustomizationFile(r.files, dir)
	root, err := r.parseKustomization(file)
	if err != nil {
		return err
	}
	if kind := yamlString(root, "kind"); kind != "Component" {
		return fmt.Errorf("%s has kind %q, so it is not a kustomize component. Set `apiVersion: kustomize.config.k8s.io/v1alpha1` and "+
			"`kind: Component`", file, kind)
	}
	return nil
}

// loadKustomizeDir reads a kustomize directory and the directories that it includes, each once.
func (r *referencedFileReader) loadKustomizeDir(dir string) error {
	if r.visitedDirs[dir] {
		return nil
	}
	r.visitedDirs[dir] = true
	if err := r.loadDir(dir); err != nil {
		return err
	}
	file := findKustomizationFile(r.files, dir)
	if _, isChart := r.files[path.Join(dir, helmChartFile)]; isChart && file == "" {
		return fmt.Errorf("directory \"%s\" is a Helm chart; %s instead", dir, helmChartHint)
	}
	if file == "" {
		return invalidPathError("directory \"" + dir + "\" has no kustomization.yaml")
	}
	root, err := r.parseKustomization(file)
	if err != nil {
		return err
	}
	if err := r.convertReferencedToUTF8(dir, root); err != nil {
		return err
	}
	if field, line := findHelmChart(r.files, dir, root); field != "" {
		return fmt.Errorf("%s:%d: %s is not supported; %s instead", file, line, field, helmChartHint)
	}
	if remote := findRemoteReference(root); remote != nil {
		return fmt.Errorf("%s:%d: %q is a remote resource, which is not supported because its content can change. Copy it into the "+
			"topology's directory", file, remote.Line, remote.Value)
	}
	for _, field := range []string{"resources", "bases", "components", "generators", "transformers", "validators"} {
		list := yamlnode.Follow(root, field)
		if list == nil {
			continue
		}
		for _, entry := range list.Content {
			if err := r.loadEntry(file, yamlnode.Resolve(entry)); err != nil {
				return err
			}
		}
	}
	return nil
}

// loadEntry reads a list entry of a kustomization: a file in its directory, or another kustomize directory.
func (r *referencedFileReader) loadEntry(file string, entry *yaml.Node) error {
	target := path.Join(path.Dir(file), entry.Value)
	if _, isFile := r.files[target]; isFile || strings.ContainsAny(entry.Value, "\n{") {
		return nil
	}
	if path.IsAbs(entry.Value) || r.checkInside(target) != nil {
		return fmt.Errorf("%s:%d: %q is outside %s: copy it there", file, entry.Line, entry.Value, allowedTree)
	}
	if err := r.loadKustomizeDir(target); err != nil {
		return fmt.Errorf("%s:%d: %q must be a local file or kustomize directory, because quorate fetches no remote resources: %s",
			file, entry.Line, entry.Value, err.Error())
	}
	return nil
}

func (r *referencedFileReader) parseKustomization(file string) (*yaml.Node, error) {
	if err := r.convertToUTF8(file); err != nil {
		return nil, err
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(r.files[file], &doc); err != nil {
		return nil, fmt.Errorf("%s is not valid YAML: %w", file, load.ExplainYAMLError(err, r.files[file]))
	}
	if len(doc.Content) == 0 || doc.Content[0].Kind != yaml.MappingNode {
		return nil, fmt.Errorf("%s is not a YAML mapping", file)
	}
	if found, invalid := diagnoseInvisibleKeyChars(r.files[file], doc.Content[0]); invalid {
		return nil, fmt.Errorf("%s has an unknown field: %w", file, found)
	}
	return doc.Content[0], nil
}

// findRemoteReference returns the first URL in a field that references files, or nil.
func findRemoteReference(n *yaml.Node) *yaml.Node {
	for i, value := range n.Content {
		if n.Kind == yaml.MappingNode {
			if i%2 == 0 || !mayReferenceFiles(n.Content[i-1].Value) {
				continue
			}
		}
		if found := findRemoteReference(yamlnode.Resolve(value)); found != nil {
			return found
		}
	}
	if n.Kind == yaml.ScalarNode && !strings.Contains(n.Value, "\n") && strings.Contains(n.Value, "://") {
		return n
	}
	return nil
}

// mayReferenceFiles reports whether a kustomization field, at any depth, can hold file names (sigs.k8s.io/kustomize/api/types).
func mayReferenceFiles(field string) bool {
	switch field {
	case "patch", "literals", "options", "labels", "commonLabels", "commonAnnotations", "images", "target", "source", "targets", "name",
		"namespace", "buildMetadata":
		return false
	}
	return true
}

func isBelowDir(dir, name string) bool { return strings.HasPrefix(name, dir+"/") }
