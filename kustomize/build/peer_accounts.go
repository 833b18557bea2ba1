package build

import (
	"bytes"
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/kustomize/api/types"
)

// The eviction webhook has a ServiceAccount, Role and RoleBinding for each other cluster, and kustomize's time grows with the square of an
// overlay's objects. The accounts differ only in their names. So one is built, and copied for all that no other file tells apart from it.

const (
	peerAccountsFile  = "eviction-webhook/rbac.yaml"
	documentSeparator = "---\n"
)

// peerAccountPattern matches the start of an account. A name with a dot is a string in every YAML version.
var peerAccountPattern = regexp.MustCompile(
	`\A(?:#.*\n)*apiVersion: v1\nkind: ServiceAccount\nmetadata:\n  name: ([a-z][-a-z0-9]*\.[-a-z0-9.]+)\n`)

// peerAccounts is a manifest that ends with accounts.
type peerAccounts struct {
	head  string   // the documents before the accounts
	shape string   // the documents of an account, with accountName for its name
	names []string // the first is built, and the others are copies
}

const accountName = "\x00"

// findPeerAccounts returns no names unless all accounts have the same shape.
func findPeerAccounts(manifest []byte) peerAccounts {
	var p peerAccounts
	var texts []string
	for doc := range strings.SplitSeq(string(manifest), "\n"+documentSeparator) {
		doc = strings.TrimSuffix(doc, "\n") + "\n" + documentSeparator
		if match := peerAccountPattern.FindStringSubmatch(doc[:min(len(doc), 1000)]); match != nil && p.head != "" {
			p.names, texts = append(p.names, match[1]), append(texts, "")
		}
		if len(texts) == 0 {
			p.head += doc
		} else {
			texts[len(texts)-1] += doc
		}
	}
	for i, text := range texts {
		shape := strings.ReplaceAll(text, p.names[i], accountName)
		if p.shape = cmp.Or(p.shape, shape); shape != p.shape || slices.Contains(p.names[:i], p.names[i]) {
			return peerAccounts{}
		}
	}
	return p
}

func (p peerAccounts) documentsOf(name string) string {
	return strings.ReplaceAll(p.shape, accountName, name)
}

// buildWithCopiedAccounts returns false if the directory has too few accounts, or needs a complete build.
func (w *batchBuilder) buildWithCopiedAccounts(dir string) ([]map[string]any, bool) {
	file := path.Join("/", dir, peerAccountsFile)
	p := findPeerAccounts(w.files[file[1:]])
	for len(p.names) > 1 {
		loads := newLoadLog(map[string][]byte{file: []byte(p.head + p.documentsOf(p.names[0]))})
		objects, err := w.buildObjects(dir, loads)
		if _, isLoaded := loads.files[file]; !isLoaded {
			break
		}
		delete(loads.files, file)
		special := p.findSpecialAccounts(loads)
		if len(special) == 0 && err != nil {
			break
		}
		if len(special) == 0 {
			return p.addCopies(objects)
		}
		for _, name := range special {
			p.head += p.documentsOf(name)
		}
		p.names = slices.DeleteFunc(p.names, func(name string) bool { return slices.Contains(special, name) })
	}
	return nil, false
}

// findSpecialAccounts returns the accounts that the loaded files may treat differently from the others.
func (p peerAccounts) findSpecialAccounts(loads *loadLog) []string {
	special := map[string]bool{}
	prefix, _, _ := strings.Cut(p.names[0], ".")
	if slices.ContainsFunc(p.names, func(name string) bool { return !strings.HasPrefix(name, prefix+".") }) {
		return p.names
	}
	for name, data := range loads.files {
		for _, rest := range bytes.Split(data, []byte(prefix+"."))[1:] {
			for _, account := range p.names {
				special[account] = special[account] || bytes.HasPrefix(rest, []byte(account[len(prefix)+1:]))
			}
		}
		if !isKustomizationFile(name) {
			continue
		}
		targets, isSupported := targetedNames(loads.kustomizationOf(path.Dir(name)))
		for _, account := range p.names {
			special[account] = special[account] || !isSupported ||
				slices.ContainsFunc(targets, func(target *regexp.Regexp) bool { return target.MatchString(account) })
		}
	}
	return slices.DeleteFunc(slices.Clone(p.names), func(name string) bool { return !special[name] })
}

// targetedNames returns the names by which patches select objects. It returns false if the kustomization has other ways to select or
// order objects.
func targetedNames(k *types.Kustomization) ([]*regexp.Regexp, bool) {
	//nolint:staticcheck // kustomize still evaluates its deprecated fields
	if k == nil || k.SortOptions != nil || len(k.Vars)+len(k.Replacements)+len(k.Transformers)+len(k.Validators)+len(k.Generators)+
		len(k.Configurations)+len(k.Crds)+len(k.BuildMetadata)+len(k.OpenAPI)+len(k.PatchesJson6902) > 0 {
		return nil, false
	}
	var out []*regexp.Regexp
	for _, patch := range k.Patches {
		if patch.Target == nil || patch.Target.Name == "" {
			continue
		}
		name, err := regexp.Compile("^(?:" + patch.Target.Name + ")$")
		if err != nil {
			return nil, false
		}
		out = append(out, name)
	}
	return out, true
}

// addCopies adds the other accounts in kustomize's order. It returns false if the build renamed, moved or deleted a part of the first.
func (p peerAccounts) addCopies(objects []map[string]any) ([]map[string]any, bool) {
	var out []map[string]any
	missing := strings.Count(p.shape, documentSeparator)
	for len(objects) > 0 {
		n := 1
		for n < len(objects) && objects[n]["kind"] == objects[0]["kind"] && objects[n]["apiVersion"] == objects[0]["apiVersion"] {
			n++
		}
		sameKind := make(map[string]map[string]any, n)
		for _, object := range objects[:n] {
			u := unstructured.Unstructured{Object: object}
			namespace := cmp.Or(u.GetNamespace(), "~X") + "|" // as in kustomize's SortOrderTransformer
			if sameKind[namespace+u.GetName()] != nil {
				return nil, false
			}
			sameKind[namespace+u.GetName()] = object
			if u.GetName() != p.names[0] || !strings.Contains(p.shape, "\nkind: "+u.GetKind()+"\n") ||
				!strings.Contains(p.shape, "namespace: "+u.GetNamespace()+"}") {
				continue
			}
			missing--
			for _, name := range p.names[1:] {
				renamed := replacePlaceholders(runtime.DeepCopyJSON(object), map[any]any{p.names[0]: name})
				sameKind[namespace+name], _ = renamed.(map[string]any)
			}
		}
		for _, key := range slices.Sorted(maps.Keys(sameKind)) {
			out = append(out, sameKind[key])
		}
		objects = objects[n:]
	}
	return out, missing == 0
}
