package startup

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// AdvertisesHTTPS reports whether the database advertises an https URL.
func (s Invocation) AdvertisesHTTPS() bool {
	if len(s.Known.CommandLine.Advertised) == 0 {
		return false
	}
	url, _ := s.Setting(s.Known.CommandLine.Advertised[0])
	return strings.HasPrefix(url, "https://")
}

// FlagOrEnvValue returns the value of a flag, or of an environment variable if the name has no leading dash, or "".
func (s Invocation) FlagOrEnvValue(name string) string {
	if !strings.HasPrefix(name, "-") {
		return s.env[name]
	}
	value, _ := s.Setting(name)
	return value
}

// IsSettingEnabled reports whether a Boolean flag or its environment variable is true.
func (s Invocation) IsSettingEnabled(flag string) bool {
	on, _ := strconv.ParseBool(s.env[s.Known.CommandLine.VariableFor(flag)])
	return on || s.Command.IsFlagEnabled(flag)
}

// TLSFlags returns the TLS flags that appear on the command line.
func (s Invocation) TLSFlags() []string {
	rules := s.Known.CommandLine.TLS
	all := slices.Concat(rules.Others, rules.PeerAuth.AnyAddress, []string{rules.PeerAuth.Cert, rules.PeerAuth.Users, rules.PeerAuth.Names})
	for _, port := range slices.Sorted(maps.Keys(rules.Listeners)) {
		all = append(all, rules.Listeners[port].CA, rules.Listeners[port].Cert, rules.Listeners[port].Key)
	}
	return slices.DeleteFunc(all, func(flag string) bool {
		return flag == "" || !slices.ContainsFunc(slices.Concat(s.calls...), func(word string) bool {
			return word == flag || strings.HasPrefix(word, flag+"=")
		})
	})
}

// ProbesWithoutClientCert returns the probes and lifecycle hooks that contact the database's client port without a certificate from
// directory. client is the path of the database's client program.
func (p PodTemplate) ProbesWithoutClientCert(s Invocation, client, directory string) []string {
	var out []string
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		handlers := probesAndHooks(c)
		for _, name := range slices.Sorted(maps.Keys(handlers)) {
			if h := handlers[name]; kubeletProbesPort(c, h, s.Known.SeedPort) || execsClientWithoutCert(h, s.Known.SeedPort, client,
				directory) {
				out = append(out, fmt.Sprintf("%s of container %s", name, c.Name))
			}
		}
	}
	return out
}

// probesAndHooks returns a container's handlers by field name.
func probesAndHooks(c corev1.Container) map[string]corev1.ProbeHandler {
	out := map[string]corev1.ProbeHandler{}
	for name, probe := range map[string]*corev1.Probe{
		"readinessProbe": c.ReadinessProbe, "livenessProbe": c.LivenessProbe, "startupProbe": c.StartupProbe,
	} {
		if probe != nil {
			out[name] = probe.ProbeHandler
		}
	}
	if c.Lifecycle == nil {
		return out
	}
	for name, hook := range map[string]*corev1.LifecycleHandler{"postStart": c.Lifecycle.PostStart, "preStop": c.Lifecycle.PreStop} {
		if hook != nil {
			out[name] = corev1.ProbeHandler{Exec: hook.Exec, HTTPGet: hook.HTTPGet}
		}
	}
	return out
}

// kubeletProbesPort reports whether a handler is an HTTP or gRPC request to a port. The kubelet never presents a client certificate.
func kubeletProbesPort(c corev1.Container, h corev1.ProbeHandler, port int) bool {
	switch {
	case h.GRPC != nil:
		return int(h.GRPC.Port) == port
	case h.HTTPGet == nil:
		return false
	case h.HTTPGet.Port.Type == intstr.Int:
		return h.HTTPGet.Port.IntValue() == port
	}
	return slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool {
		return p.Name == h.HTTPGet.Port.StrVal && int(p.ContainerPort) == port
	})
}

func execsClientWithoutCert(h corev1.ProbeHandler, port int, client, directory string) bool {
	if h.Exec == nil {
		return false
	}
	line := strings.Join(h.Exec.Command, " ")
	contactsDatabase := strings.Contains(line, path.Base(client)) || strings.Contains(line, ":"+strconv.Itoa(port))
	return contactsDatabase && !strings.Contains(line, directory)
}
