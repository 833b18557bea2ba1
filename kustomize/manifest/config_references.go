package manifest

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// ConfigReference is one use of a ConfigMap or Secret by a container.
type ConfigReference struct {
	regions.ConfigUse
	keys  []string // nil for all keys
	items []corev1.KeyToPath
}

// ReadsKey reports whether the container gets the value of a key.
func (r ConfigReference) ReadsKey(key string) bool {
	return r.keys == nil || slices.Contains(r.keys, key)
}

// ConfigReferencesOf returns the ConfigMaps and Secrets that the containers of a pod template read.
func ConfigReferencesOf(template map[string]any) []ConfigReference {
	var pod corev1.PodSpec
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(nestedMap(template, "spec"), &pod) // a wrong type already fails the build
	var out []ConfigReference
	for _, c := range pod.InitContainers {
		for _, r := range containerConfigReferences(pod, c) {
			r.MayReload = r.MayReload && c.RestartPolicy != nil // only a sidecar is still running
			out = append(out, r)
		}
	}
	for _, c := range pod.Containers {
		out = append(out, containerConfigReferences(pod, c)...)
	}
	return out
}

func containerConfigReferences(pod corev1.PodSpec, c corev1.Container) []ConfigReference {
	out := envConfigReferences(c)
	for _, mount := range c.VolumeMounts {
		at := slices.IndexFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name })
		if at >= 0 {
			out = append(out, mountConfigReferences(pod.Volumes[at].VolumeSource, mount)...)
		}
	}
	return out
}

func envConfigReferences(c corev1.Container) []ConfigReference {
	var out []ConfigReference
	add := func(kind, name string, keys ...string) {
		out = append(out, ConfigReference{ConfigUse: regions.ConfigUse{Kind: kind, Name: name}, keys: keys})
	}
	for _, from := range c.EnvFrom {
		if ref := from.ConfigMapRef; ref != nil {
			add("ConfigMap", ref.Name)
		}
		if ref := from.SecretRef; ref != nil {
			add("Secret", ref.Name)
		}
	}
	for _, e := range c.Env {
		switch from := e.ValueFrom; {
		case from == nil:
		case from.ConfigMapKeyRef != nil:
			add("ConfigMap", from.ConfigMapKeyRef.Name, from.ConfigMapKeyRef.Key)
		case from.SecretKeyRef != nil:
			add("Secret", from.SecretKeyRef.Name, from.SecretKeyRef.Key)
		}
	}
	return out
}

func mountConfigReferences(volume corev1.VolumeSource, mount corev1.VolumeMount) []ConfigReference {
	var out []ConfigReference
	add := func(kind, name string, items []corev1.KeyToPath) {
		r := ConfigReference{ConfigUse: regions.ConfigUse{Kind: kind, Name: name, MayReload: mount.SubPath+mount.SubPathExpr == ""}}
		if r.items = items; len(items) > 0 {
			r.keys = lists.Map(items, func(item corev1.KeyToPath) string { return item.Key })
		} else if mount.SubPath != "" {
			r.keys = []string{mount.SubPath}
		}
		out = append(out, r)
	}
	switch {
	case volume.ConfigMap != nil:
		add("ConfigMap", volume.ConfigMap.Name, volume.ConfigMap.Items)
	case volume.Secret != nil:
		add("Secret", volume.Secret.SecretName, volume.Secret.Items)
	case volume.Projected != nil:
		for _, source := range volume.Projected.Sources {
			if source.ConfigMap != nil {
				add("ConfigMap", source.ConfigMap.Name, source.ConfigMap.Items)
			}
			if source.Secret != nil {
				add("Secret", source.Secret.Name, source.Secret.Items)
			}
		}
	}
	return out
}
