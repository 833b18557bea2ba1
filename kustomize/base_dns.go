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

	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions"
)

// podDNSSettings are the dnsPolicy and dnsConfig fields of a pod spec in the base.
type podDNSSettings map[string]any

// podDNSOption is an element of dnsConfig.options.
type podDNSOption struct{ Name, Value string }

// mergePodSpec applies a manifest or a strategic merge patch: null removes a field, and lists are replaced (see PodDNSConfig).
func (d *podDNSSettings) mergePodSpec(podSpec *yaml.Node) {
	if policy := yamlnode.Follow(podSpec, "dnsPolicy"); policy != nil {
		d.setField("dnsPolicy", policy.Value)
	}
	var config map[string]any
	if n := yamlnode.Follow(podSpec, "dnsConfig"); n == nil || n.Decode(&config) != nil {
		return // the API server rejects any other type
	}
	merged := map[string]any{}
	if previous, ok := (*d)["dnsConfig"].(map[string]any); ok && config != nil {
		maps.Copy(merged, previous)
	}
	maps.Copy(merged, config)
	d.setField("dnsConfig", merged)
}

// setField copies the map before writing, because clusters may share it.
func (d *podDNSSettings) setField(key string, value any) {
	changed := podDNSSettings{key: value}
	for other, previous := range *d {
		if other != key {
			changed[other] = previous
		}
	}
	*d = changed
}

// applyJSONPatch applies the DNS-related operations of a JSON patch (RFC 6902).
func (d *podDNSSettings) applyJSONPatch(operations []map[string]any) error {
	const podSpec = "/spec/template/spec/"
	dnsOps := slices.DeleteFunc(slices.Clone(operations), func(op map[string]any) bool {
		return !strings.HasPrefix(fmt.Sprint(op["path"]), podSpec+"dns")
	})
	for i := range dnsOps {
		dnsOps[i]["path"] = strings.TrimPrefix(fmt.Sprint(dnsOps[i]["path"]), strings.TrimSuffix(podSpec, "/"))
	}
	encoded, err := json.Marshal(dnsOps)
	if err != nil || len(dnsOps) == 0 {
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

// searchesAndOptions returns the search domains and options for pods that query the topology's DNS server. With dnsPolicy None the kubelet
// adds no defaults, so they are added here unless the base already has a complete search list.
func (d podDNSSettings) searchesAndOptions(namespace, kubeDomain string) (searches []string, options []podDNSOption) {
	config, _ := d["dnsConfig"].(map[string]any)
	configured, _ := config["searches"].([]any)
	for _, domain := range configured {
		searches = append(searches, fmt.Sprint(domain))
	}
	// A search list that includes the Service domain is complete.
	complete := slices.ContainsFunc(searches, func(domain string) bool { return strings.Contains("."+domain, ".svc.") })
	if len(configured) == 0 || !complete && d["dnsPolicy"] != "None" {
		cluster := []string{namespace + ".svc." + kubeDomain, "svc." + kubeDomain, kubeDomain}
		searches = append(cluster, slices.DeleteFunc(searches, func(domain string) bool { return slices.Contains(cluster, domain) })...)
	}
	list, _ := config["options"].([]any)
	for _, element := range list {
		option, _ := element.(map[string]any)
		o := podDNSOption{Name: fmt.Sprint(option["name"])}
		if value := option["value"]; value != nil {
			o.Value = fmt.Sprint(value)
		}
		options = append(options, o)
	}
	if !slices.ContainsFunc(options, func(o podDNSOption) bool { return o.Name == "ndots" }) {
		options = append([]podDNSOption{{"ndots", "1"}}, options...)
	}
	return searches, options
}

// applyDNSPatches applies the DNS settings in a kustomization's patches to the matching StatefulSets. Invalid patches are left for
// kustomize to report.
func (r *baseReader) applyDNSPatches(file string, root *yaml.Node, statefulSets []baseStatefulSet) {
	for _, field := range []string{"patchesStrategicMerge", "patches", "patchesJson6902"} {
		list := yamlnode.Follow(root, field)
		if list == nil {
			continue
		}
		for _, patch := range list.Content {
			r.applyDNSPatch(path.Dir(file), yamlnode.Resolve(patch), statefulSets)
		}
	}
}

func (r *baseReader) applyDNSPatch(dir string, patch *yaml.Node, statefulSets []baseStatefulSet) {
	content, fileName := patch.Value, patch.Value // a patchesStrategicMerge entry can be either
	if patch.Kind == yaml.MappingNode {
		content, fileName = yamlString(patch, "patch"), yamlString(patch, "path")
	}
	if data, ok := r.tree.files[path.Join(dir, fileName)]; ok && fileName != "" {
		content = string(data)
	}
	if !strings.Contains(content, "dns") {
		return
	}
	docs, _ := parseYAMLDocuments([]byte(content))
	for _, doc := range slices.DeleteFunc(docs, func(doc *yaml.Node) bool { return len(doc.Content) == 0 }) {
		for i := range statefulSets {
			var operations []map[string]any
			switch {
			case !patchTargetsStatefulSet(yamlnode.Follow(patch, "target"), doc.Content[0], statefulSets[i]):
			case doc.Decode(&operations) == nil:
				_ = statefulSets[i].dns.applyJSONPatch(operations)
			default:
				statefulSets[i].dns.mergePodSpec(podSpecNode(doc))
			}
		}
	}
}

// patchTargetsStatefulSet matches by the patch's target or, if it has none, by the kind and name in the patch.
func patchTargetsStatefulSet(target, doc *yaml.Node, sts baseStatefulSet) bool {
	name, ref := yamlString(target, "name"), regions.ObjectRef{
		APIVersion: yamlString(target, "group") + "/", Kind: cmp.Or(yamlString(target, "kind"), "StatefulSet"),
	}
	if target == nil {
		name, ref = regexp.QuoteMeta(yamlString(yamlnode.Follow(doc, "metadata"), "name")), regions.ObjectRef{
			APIVersion: yamlString(doc, "apiVersion"), Kind: cmp.Or(yamlString(doc, "kind"), "StatefulSet"),
		}
	}
	pattern, err := regexp.Compile("^(?:" + name + ")$")
	return ref.IsBuiltinKind("StatefulSet") && err == nil &&
		(name == "" || pattern.MatchString(sts.manifestName) || pattern.MatchString(sts.name))
}

func (r *baseReader) dnsByStatefulSet() map[string]podDNSSettings {
	out := map[string]podDNSSettings{}
	for _, s := range r.statefulSets {
		out[s.name] = s.dns
	}
	return out
}
