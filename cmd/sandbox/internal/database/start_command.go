package database

import (
	"cmp"
	"errors"
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/kubernetes/pkg/fieldpath"
	"k8s.io/kubernetes/third_party/forked/golang/expansion"
)

// defaultPort is CockroachDB's port for SQL and inter-node traffic.
const defaultPort = "26257"

// StartCommand is a container's parsed `cockroach start` command.
type StartCommand struct {
	Container  string
	Host       string   // advertised host
	Port       string   // advertised port
	Seeds      []string // host names of --join, without ports
	Locality   string
	StorePVC   string // name of the data PVC; empty if there is none
	Build      string // the image's tag
	SingleNode bool
	CertsDir   string // empty if the node runs without TLS

	ClusterName  string
	LocalityFile string
}

// FindStartCommand finds the container that starts CockroachDB: `cockroach start …`, directly or in a shell script, or `start … --join …`
// for an image whose entry point is cockroach. It expands variables as the kubelet does, and uses podIP and hostIP for status fieldRefs.
func FindStartCommand(pod *corev1.Pod, podIP, hostIP string) (StartCommand, bool) {
	for i := range pod.Spec.Containers {
		container := &pod.Spec.Containers[i]
		words := expandCommandLine(pod, container, podIP, hostIP)
		start := startSubcommandIndex(words)
		if start < 0 {
			continue
		}
		command := StartCommand{
			Container: container.Name, Host: podFQDN(pod), Port: defaultPort, Build: imageTag(container.Image),
			SingleNode: words[start] == "start-single-node",
		}
		store := command.parseFlags(words[start+1:])
		command.StorePVC = findStorePVC(pod, container, store)
		return command, true
	}
	return StartCommand{}, false
}

// expandCommandLine returns the container's command and arguments with variables expanded. For a shell script, it returns the command in
// the script that starts the database.
func expandCommandLine(pod *corev1.Pod, container *corev1.Container, podIP, hostIP string) []string {
	env := resolveContainerEnv(pod, container, podIP, hostIP)
	mapping := expansion.MappingFuncFor(env)
	var words []string
	for _, word := range append(append([]string{}, container.Command...), container.Args...) {
		words = append(words, expansion.Expand(word, mapping))
	}
	if len(words) == 0 || !isShell(words[0]) {
		return words
	}
	return findStartInShellScript(words[len(words)-1], pod, env)
}

func isShell(command string) bool {
	switch path.Base(command) {
	case "sh", "bash", "ash", "dash", "shell": // the entry point of the CockroachDB image accepts "shell"
		return true
	}
	return false
}

// resolveContainerEnv resolves the variables in order, as the kubelet does, so each can refer only to earlier ones.
func resolveContainerEnv(pod *corev1.Pod, container *corev1.Container, podIP, hostIP string) map[string]string {
	env := map[string]string{}
	for _, variable := range container.Env {
		value := expansion.Expand(variable.Value, expansion.MappingFuncFor(env))
		if variable.ValueFrom != nil && variable.ValueFrom.FieldRef != nil {
			value = resolveFieldRef(pod, variable.ValueFrom.FieldRef.FieldPath, podIP, hostIP)
		}
		env[variable.Name] = value
	}
	return env
}

// resolveFieldRef returns "" for a missing label.
func resolveFieldRef(pod *corev1.Pod, field, podIP, hostIP string) string {
	switch field {
	case "status.podIP", "status.podIPs":
		return podIP
	case "status.hostIP", "status.hostIPs":
		return hostIP
	case "spec.nodeName":
		return pod.Spec.NodeName
	case "spec.serviceAccountName":
		return pod.Spec.ServiceAccountName
	}
	value, err := fieldpath.ExtractFieldPathAsString(pod, field)
	if err != nil {
		return ""
	}
	return value
}

// startSubcommandIndex returns the index of start or start-single-node in words, or -1.
func startSubcommandIndex(words []string) int {
	hasJoinFlag := false
	for i, word := range words {
		hasJoinFlag = hasJoinFlag || word == "--join" || strings.HasPrefix(word, "--join=")
		if i > 0 && path.Base(words[i-1]) == "cockroach" && (word == "start" || word == "start-single-node") {
			return i
		}
	}
	if hasJoinFlag && words[0] == "start" {
		return 0
	}
	return -1
}

// parseFlags parses the relevant flags of `cockroach start` and returns the store's path.
func (v *StartCommand) parseFlags(words []string) (store string) {
	for i := 0; i < len(words); i++ {
		name, value, inline := strings.Cut(strings.TrimPrefix(words[i], "--"), "=")
		if !strings.HasPrefix(words[i], "--") {
			continue
		}
		if !inline && i+1 < len(words) && !strings.HasPrefix(words[i+1], "-") {
			i++
			value = words[i]
		}
		switch name {
		case "advertise-host", "advertise-addr":
			v.setAdvertisedAddress(value)
		case "advertise-port":
			v.Port = value
		case "join":
			for seed := range strings.SplitSeq(value, ",") {
				host, _, _ := strings.Cut(strings.TrimSpace(seed), ":")
				v.Seeds = append(v.Seeds, host)
			}
		case "certs-dir":
			v.CertsDir = value
		case "locality":
			v.Locality = value
		case "locality-file":
			v.LocalityFile = value
		case "cluster-name":
			v.ClusterName = value
		case "store":
			store = parseStorePath(value)
		}
	}
	return store
}

// Validate returns an error if CockroachDB would not start with these flags.
func (v *StartCommand) Validate() error {
	if v.Locality != "" && v.LocalityFile != "" {
		return errors.New("--locality and --locality-file are alternatives")
	}
	return nil
}

// setAdvertisedAddress parses HOST or HOST:PORT.
func (v *StartCommand) setAdvertisedAddress(value string) {
	host, port, hasPort := strings.Cut(value, ":")
	if host != "" {
		v.Host = host
	}
	if hasPort {
		v.Port = port
	}
}

// parseStorePath parses PATH or path=PATH,size=…
func parseStorePath(value string) string {
	for field := range strings.SplitSeq(value, ",") {
		if after, ok := strings.CutPrefix(field, "path="); ok {
			return after
		}
	}
	return value
}

// findStorePVC returns the PVC that contains the store. It falls back to one mounted at cockroach-data, then to the first mounted PVC.
func findStorePVC(pod *corev1.Pod, container *corev1.Container, store string) string {
	pvcs := map[string]string{}
	for _, volume := range pod.Spec.Volumes {
		if volume.PersistentVolumeClaim != nil {
			pvcs[volume.Name] = volume.PersistentVolumeClaim.ClaimName
		}
	}
	found := ""
	for _, mount := range container.VolumeMounts {
		pvc, ok := pvcs[mount.Name]
		if !ok {
			continue
		}
		if store != "" && (store == mount.MountPath || strings.HasPrefix(store, mount.MountPath+"/")) {
			return pvc
		}
		if found == "" || strings.Contains(mount.MountPath, "cockroach-data") {
			found = pvc
		}
	}
	return found
}

func podHostname(pod *corev1.Pod) string {
	return cmp.Or(pod.Spec.Hostname, pod.Name)
}

// podFQDN returns the output of `hostname -f` in the pod, assuming the cluster domain cluster.local.
func podFQDN(pod *corev1.Pod) string {
	if pod.Spec.Subdomain == "" {
		return podHostname(pod)
	}
	return podHostname(pod) + "." + pod.Spec.Subdomain + "." + pod.Namespace + ".svc.cluster.local"
}

// imageTag ignores any digest and defaults to "latest".
func imageTag(image string) string {
	image, _, _ = strings.Cut(image, "@")
	name := image[strings.LastIndex(image, "/")+1:]
	if _, tag, ok := strings.Cut(name, ":"); ok {
		return tag
	}
	return "latest"
}
