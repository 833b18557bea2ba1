// Package quoratepods recognises the pods that run quorate itself: in-cluster DNS servers, and the network probes of `quorate preflight`.
// It runs each DNS server as a local process. Start with [FindDNSServer] and [StartDNSServer].
package quoratepods

import (
	"path"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// DNSServerConfig describes a container that runs `quorate dns serve --in-cluster`.
type DNSServerConfig struct {
	Container      string
	Image          string
	Cluster        string   // value of --in-cluster
	Services       []string // governing Services, as POOL=SERVICE
	Topology       ConfigMapKeyRef
	Secret         string // holds the credentials for the other clusters; may not exist yet
	ServiceAccount string
	// The container's ports for DNS and for health probes.
	ListenPort, HealthPort int32
}

// ConfigMapKeyRef refers to a key of a ConfigMap.
type ConfigMapKeyRef struct{ ConfigMap, Key string }

// FindDNSServer returns the configuration of the pod's in-cluster DNS server, if it runs one.
func FindDNSServer(pod *corev1.Pod) (DNSServerConfig, bool) {
	for i := range pod.Spec.Containers {
		container := &pod.Spec.Containers[i]
		words, flags := parseQuorateCommand(container)
		if !slices.Equal(words, []string{"dns", "serve"}) || len(flags["in-cluster"]) == 0 {
			continue
		}
		out := DNSServerConfig{
			Container: container.Name, Image: container.Image, Cluster: flags["in-cluster"][0], Services: flags["service"],
			ServiceAccount: pod.Spec.ServiceAccountName, ListenPort: parsePortFlag(flags["listen"]),
			HealthPort: parsePortFlag(flags["health"]),
		}
		if volume := volumeMountedAt(pod, container, path.Dir(lastFlagValue(flags["file"]))); volume != nil && volume.ConfigMap != nil {
			out.Topology = ConfigMapKeyRef{volume.ConfigMap.Name, configMapKeyForPath(volume.ConfigMap.Items,
				path.Base(lastFlagValue(flags["file"])))}
		}
		if volume := volumeMountedAt(pod, container, lastFlagValue(flags["credentials"])); volume != nil && volume.Secret != nil {
			out.Secret = volume.Secret.SecretName
		}
		return out, true
	}
	return DNSServerConfig{}, false
}

// FindProbePorts returns the ports on which a `quorate preflight` probe pod listens, or nil for other pods.
func FindProbePorts(pod *corev1.Pod) []int32 {
	for i := range pod.Spec.Containers {
		words, flags := parseQuorateCommand(&pod.Spec.Containers[i])
		if !slices.Equal(words, []string{"probe", "listen"}) {
			continue
		}
		var ports []int32
		for _, text := range flags["port"] {
			ports = append(ports, parsePortFlag([]string{text}))
		}
		return ports
	}
	return nil
}

// parseQuorateCommand returns the subcommand and flags of a container that runs quorate. It recognises only --NAME=VALUE, the form that
// quorate's manifests use.
func parseQuorateCommand(container *corev1.Container) (words []string, flags map[string][]string) {
	line := slices.Concat(container.Command, container.Args)
	if len(line) == 0 || path.Base(line[0]) != "quorate" {
		return nil, nil
	}
	flags = map[string][]string{}
	for _, word := range line[1:] {
		if name, value, isFlag := strings.Cut(strings.TrimPrefix(word, "--"), "="); isFlag && strings.HasPrefix(word, "--") {
			flags[name] = append(flags[name], value)
		} else {
			words = append(words, word)
		}
	}
	return words, flags
}

func volumeMountedAt(pod *corev1.Pod, container *corev1.Container, dir string) *corev1.Volume {
	for _, mount := range container.VolumeMounts {
		if path.Clean(mount.MountPath) != path.Clean(dir) {
			continue
		}
		for i := range pod.Spec.Volumes {
			if pod.Spec.Volumes[i].Name == mount.Name {
				return &pod.Spec.Volumes[i]
			}
		}
	}
	return nil
}

func configMapKeyForPath(items []corev1.KeyToPath, file string) string {
	for _, item := range items {
		if item.Path == file {
			return item.Key
		}
	}
	return file
}

func lastFlagValue(values []string) string {
	if len(values) == 0 {
		return ""
	}
	return values[len(values)-1]
}

// parsePortFlag returns the port of the flag's last value, or 0.
func parsePortFlag(values []string) int32 {
	address := lastFlagValue(values)
	number, err := strconv.ParseInt(address[strings.LastIndex(address, ":")+1:], 10, 32)
	if err != nil {
		return 0
	}
	return int32(number)
}
