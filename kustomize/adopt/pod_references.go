package adopt

import "slices"

// podReferences are the names of the objects that pod templates reference.
type podReferences struct {
	services, configMaps, serviceAccounts, secrets []string // sorted and deduplicated
}

func collectPodReferences(statefulSets []map[string]any) podReferences {
	var r podReferences
	for _, sts := range statefulSets {
		r.services = append(r.services, nestedString(sts, "spec", "serviceName"))
		spec := nestedMap(sts, "spec", "template", "spec")
		if account := nestedString(spec, "serviceAccountName"); account != "default" { // exists in every namespace
			r.serviceAccounts = append(r.serviceAccounts, account)
		}
		for _, s := range nestedObjects(spec, "imagePullSecrets") {
			r.secrets = append(r.secrets, nestedString(s, "name"))
		}
		for _, v := range nestedObjects(spec, "volumes") {
			r.addVolumeRefs(v)
		}
		for _, c := range slices.Concat(nestedObjects(spec, "initContainers"), nestedObjects(spec, "containers")) {
			r.addEnvRefs(c)
		}
	}
	for _, list := range []*[]string{&r.services, &r.configMaps, &r.serviceAccounts, &r.secrets} {
		*list = slices.DeleteFunc(*list, func(s string) bool { return s == "" })
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}
	return r
}

func (r *podReferences) addVolumeRefs(v map[string]any) {
	r.configMaps = append(r.configMaps, nestedString(v, "configMap", "name"))
	r.secrets = append(r.secrets, nestedString(v, "secret", "secretName"))
	for _, source := range nestedObjects(v, "projected", "sources") {
		r.configMaps = append(r.configMaps, nestedString(source, "configMap", "name"))
		r.secrets = append(r.secrets, nestedString(source, "secret", "name"))
	}
}

func (r *podReferences) addEnvRefs(c map[string]any) {
	for _, e := range nestedObjects(c, "env") {
		r.configMaps = append(r.configMaps, nestedString(e, "valueFrom", "configMapKeyRef", "name"))
		r.secrets = append(r.secrets, nestedString(e, "valueFrom", "secretKeyRef", "name"))
	}
	for _, e := range nestedObjects(c, "envFrom") {
		r.configMaps = append(r.configMaps, nestedString(e, "configMapRef", "name"))
		r.secrets = append(r.secrets, nestedString(e, "secretRef", "name"))
	}
}
