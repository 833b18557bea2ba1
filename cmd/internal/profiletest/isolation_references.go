package profiletest

import (
	"cmp"
	"encoding/base64"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// reference is a pod's or a ServiceAccount's use of a Secret or ConfigMap.
type reference struct {
	kind, name string
	// optional is set if the pod can start without the object.
	optional, pullSecret bool
}

func referencesOf(o object) []reference {
	var out []reference
	walk("", o, func(field string, value any) {
		ref, _ := value.(object)
		name, _ := cmp.Or(ref["secretName"], ref["name"]).(string)
		switch {
		case name == "":
		case field == "imagePullSecrets":
			out = append(out, reference{kind: "Secret", name: name, optional: true, pullSecret: true})
		case field == "secret", field == "secretRef", field == "secretKeyRef":
			out = append(out, reference{kind: "Secret", name: name, optional: ref["optional"] == true})
		case field == "configMap", field == "configMapRef", field == "configMapKeyRef":
			out = append(out, reference{kind: "ConfigMap", name: name, optional: ref["optional"] == true})
		}
	})
	return out
}

// checkReferences refuses pods that need a Secret or ConfigMap from the production namespace, and Secrets in the manifests. The user
// can allow a Secret by name.
func (i *isolation) checkReferences() {
	for _, o := range i.objects {
		for _, ref := range referencesOf(o) {
			i.checkReference(o, ref)
		}
		name := planner.RefOf(o).Name
		generated := strings.HasPrefix(name, regions.StateConfigMapName(i.spec.name)) ||
			strings.HasPrefix(name, regions.DNSServerName(i.spec.name))
		if o["kind"] == "Secret" && !generated && !slices.Contains(i.spec.options.CopySecrets, name) {
			i.refuse(codeProductionSecret, "to use it in the test anyway, pass --copy-secret "+name,
				"%s may contain credentials that production or its object storage accepts", describeObject(o))
		}
	}
}

func (i *isolation) checkReference(owner object, ref reference) {
	managed := strings.Contains(ref.name, i.spec.name) || ref.name == "kube-root-ca.crt"
	switch {
	case managed, i.defines(ref.kind, ref.name), ref.kind == "Secret" && slices.Contains(i.spec.options.CopySecrets, ref.name):
	case ref.pullSecret:
		i.notes = append(i.notes, texts.SafeLine("the image pull Secret "+ref.name+" is not copied; if the images need it, pass "+
			"--copy-secret "+ref.name))
	case ref.optional:
	case ref.kind == "Secret":
		i.refuse(codeProductionSecret, "to copy it from the production namespace, pass --copy-secret "+ref.name,
			"%s needs Secret %s, which is not in the manifests", describeObject(owner), ref.name)
	default:
		i.refuse(codeExternalConfigMap, "add the ConfigMap to spec.base or to a component",
			"%s needs ConfigMap %s, which is not in the manifests", describeObject(owner), ref.name)
	}
}

// secretsToCopy returns the Secrets that the user has allowed and the manifests do not define. unused are those that no object refers to.
func (i *isolation) secretsToCopy() (names, unused []string) {
	refs := lists.FlatMap(i.objects, referencesOf)
	for _, name := range lists.SortedUnique(i.spec.options.CopySecrets) {
		switch {
		case i.defines("Secret", name):
		case slices.ContainsFunc(refs, func(r reference) bool { return r.kind == "Secret" && r.name == name }):
			names = append(names, name)
		default:
			unused = append(unused, name)
		}
	}
	return names, unused
}

// checkProductionNames refuses manifests and commands with an address of the production deployment.
func (i *isolation) checkProductionNames() {
	if pattern := i.spec.production.Spec.Advertised; !strings.Contains(pattern, "{namespace}") && strings.Count(pattern, ".") > 1 {
		i.refuse(codeProductionName, "use {namespace} in spec.advertised, or remove the field and use names in spec.dns.zone",
			"spec.advertised (%s) gives the scratch replicas the host names of production", pattern)
	}
	for _, o := range i.objects {
		if !i.isDNSServer(o) {
			i.checkTexts(describeObject(o), textsOf(o))
		}
	}
	if source := i.spec.production.ProfileSource; source != nil {
		var definition any
		_ = yaml.Unmarshal(source.Definition, &definition) // the profile has been validated
		i.checkTexts("the profile", textsOf(object{"profile": definition}))
	}
}

// checkTexts reports only the production name, because the texts may be secret.
func (i *isolation) checkTexts(owner string, texts []string) {
	for _, name := range i.productionNames() {
		pattern := regexp.QuoteMeta(name) + `($|[^a-z0-9-])`
		if !strings.HasPrefix(name, ".") {
			pattern = `(^|[^a-z0-9-])` + pattern
		}
		if slices.ContainsFunc(texts, regexp.MustCompile("(?i)"+pattern).MatchString) {
			i.refuse(codeProductionName, "set spec.identity: enabled, and use $(QUORATE_HOST), $(QUORATE_SEEDS) or $(QUORATE_DNS_ZONE) in "+
				"manifests and {host} in the profile. For a Service, omit the namespace",
				"%s contains the production address %s", owner, strings.TrimPrefix(name, "."))
			return
		}
	}
}

// productionNames returns the DNS suffixes and addresses through which a pod could reach the production deployment.
func (i *isolation) productionNames() []string {
	t := i.spec.production
	var names []string
	if zone := t.Spec.DNS.Zone; strings.Contains(zone, ".") {
		names = append(names, zone)
	} else if zone != "" {
		names = append(names, "."+zone)
	}
	for _, c := range t.OrderedClusters() {
		names = append(append(names, "."+c.Namespace+".svc"), c.DNSServers...)
		for _, o := range i.objects {
			if o["kind"] == "Service" {
				names = append(names, strings.Replace(planner.RefOf(o).Name, i.spec.name, t.Metadata.Name, 1)+"."+c.Namespace)
			}
		}
	}
	return lists.SortedUnique(names)
}

// textsOf returns an object's string values, with base64 decoded. It omits image references, whose registry may be in the DNS zone.
func textsOf(o object) []string {
	var texts []string
	walk("", o, func(field string, value any) {
		if text, ok := value.(string); ok && field != "image" {
			texts = append(texts, text)
		}
	})
	encoded := child(o, "binaryData")
	if o["kind"] == "Secret" {
		encoded = child(o, "data")
	}
	for _, value := range encoded {
		text, _ := value.(string)
		if decoded, err := base64.StdEncoding.DecodeString(text); err == nil {
			texts = append(texts, string(decoded))
		}
	}
	return texts
}

func (i *isolation) pullSecrets() []string {
	refs := lists.Filter(lists.FlatMap(i.objects, referencesOf), func(r reference) bool { return r.pullSecret })
	return lists.Map(refs, func(r reference) string { return r.name })
}
