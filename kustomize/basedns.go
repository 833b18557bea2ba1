package kustomize

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	jsonpatch "gopkg.in/evanphx/json-patch.v4"

	"quorate.dev/quorate/regions"
)

// dnsSettings are the dnsPolicy and dnsConfig fields of a pod spec in the base.
type dnsSettings map[string]any

// dnsOption is an element of dnsConfig.options.
type dnsOption struct{ Name, Value string }

// merge applies a manifest or a strategic merge patch: null removes a field, and lists are replaced (see PodDNSConfig).
func (d *dnsSettings) merge(podSpec *yaml.Node) {
	if policy := child(podSpec, "dnsPolicy"); policy != nil {
		d.set("dnsPolicy", policy.Value)
	}
	var config map[string]any
	if n := child(podSpec, "dnsConfig"); n == nil || n.Decode(&config) != nil {
		return // the API server rejects any other type
	}
	merged := map[string]any{}
	if had, ok := (*d)["dnsConfig"].(map[string]any); ok && config != nil {
		maps.Copy(merged, had)
	}
	maps.Copy(merged, config)
	d.set("dnsConfig", merged)
}

// set copies the map before writing, because clusters may share it.
func (d *dnsSettings) set(key string, value any) {
	changed := dnsSettings{key: value}
	for other, had := range *d {
		if other != key {
			changed[other] = had
		}
	}
	*d = changed
}

// operate applies the DNS-related operations of a JSON patch (RFC 6902).
func (d *dnsSettings) operate(operations []map[string]any) error {
	const podSpec = "/spec/template/spec/"
	own := slices.DeleteFunc(slices.Clone(operations), func(op map[string]any) bool {
		return !strings.HasPrefix(fmt.Sprint(op["path"]), podSpec+"dns")
	})
	for i := range own {
		own[i]["path"] = strings.TrimPrefix(fmt.Sprint(own[i]["path"]), strings.TrimSuffix(podSpec, "/"))
	}
	encoded, err := json.Marshal(own)
	if err != nil || len(own) == 0 {
		return err
	}
	patch, err := jsonpatch.DecodePatch(encoded)
	if err != nil {
		return err
	}
	before, err := json.Marshal(*d)
	if err != nil {
		return err
	}
	after, err := patch.Apply(before)
	if err != nil {
		return err
	}
	*d = nil
	return json.Unmarshal(after, d)
}

// withNameServer returns the search domains and options for pods that query the topology's DNS server. With dnsPolicy None the kubelet
// adds no defaults, so they are added here unless the base already has a complete search list.
func (d dnsSettings) withNameServer(namespace, kubeDomain string) (searches []string, options []dnsOption) {
	config, _ := d["dnsConfig"].(map[string]any)
	said, _ := config["searches"].([]any)
	for _, domain := range said {
		searches = append(searches, fmt.Sprint(domain))
	}
	// A search list that includes the Service domain is complete.
	whole := slices.ContainsFunc(searches, func(domain string) bool { return strings.Contains("."+domain, ".svc.") })
	if len(said) == 0 || !whole && d["dnsPolicy"] != "None" {
		cluster := []string{namespace + ".svc." + kubeDomain, "svc." + kubeDomain, kubeDomain}
		searches = append(cluster, slices.DeleteFunc(searches, func(domain string) bool { return slices.Contains(cluster, domain) })...)
	}
	list, _ := config["options"].([]any)
	for _, element := range list {
		option, _ := element.(map[string]any)
		o := dnsOption{Name: fmt.Sprint(option["name"])}
		if value := option["value"]; value != nil {
			o.Value = fmt.Sprint(value)
		}
		options = append(options, o)
	}
	if !slices.ContainsFunc(options, func(o dnsOption) bool { return o.Name == "ndots" }) {
		options = append([]dnsOption{{"ndots", "1"}}, options...)
	}
	return searches, options
}

// patchDNS applies the DNS settings in a kustomization's patches to the matching StatefulSets. Invalid patches are left for kustomize to
// report.
func (r *baseReader) patchDNS(file string, root *yaml.Node, sets []foundSet) {
	for _, field := range []string{"patchesStrategicMerge", "patches", "patchesJson6902"} {
		list := child(root, field)
		if list == nil {
			continue
		}
		for _, patch := range list.Content {
			r.patchOneDNS(path.Dir(file), resolved(patch), sets)
		}
	}
}

func (r *baseReader) patchOneDNS(dir string, patch *yaml.Node, sets []foundSet) {
	written, named := patch.Value, patch.Value // a patchesStrategicMerge entry can be either
	if patch.Kind == yaml.MappingNode {
		written, named = text(patch, "patch"), text(patch, "path")
	}
	if data, ok := r.tree.files[path.Join(dir, named)]; ok && named != "" {
		written = string(data)
	}
	if !strings.Contains(written, "dns") {
		return
	}
	docs, _ := documentsOf([]byte(written))
	for _, doc := range slices.DeleteFunc(docs, func(doc *yaml.Node) bool { return len(doc.Content) == 0 }) {
		for i := range sets {
			var operations []map[string]any
			switch {
			case !reaches(child(patch, "target"), doc.Content[0], sets[i]):
			case doc.Decode(&operations) == nil:
				_ = sets[i].dns.operate(operations)
			default:
				sets[i].dns.merge(podSpec(doc))
			}
		}
	}
}

// reaches matches by the patch's target or, if it has none, by the kind and name in the patch.
func reaches(target, doc *yaml.Node, set foundSet) bool {
	name, of := text(target, "name"), regions.ObjectRef{
		APIVersion: text(target, "group") + "/", Kind: cmp.Or(text(target, "kind"), "StatefulSet"),
	}
	if target == nil {
		name, of = regexp.QuoteMeta(text(child(doc, "metadata"), "name")), regions.ObjectRef{
			APIVersion: text(doc, "apiVersion"), Kind: cmp.Or(text(doc, "kind"), "StatefulSet"),
		}
	}
	pattern, err := regexp.Compile("^(?:" + name + ")$")
	return of.Is("StatefulSet") && err == nil &&
		(name == "" || pattern.MatchString(set.written) || pattern.MatchString(set.name))
}

func (r *baseReader) dnsOfSets() map[string]dnsSettings {
	out := map[string]dnsSettings{}
	for _, s := range r.sets {
		out[s.name] = s.dns
	}
	return out
}
