package adopt

import (
	"fmt"
	"strconv"
	"strings"

	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// startupConfig describes how a container starts a recognised database. unsupportedReason is set if its profile cannot be used. The zero
// value means an unrecognised container.
type startupConfig struct {
	profile, title, model, advertised, unsupportedReason string
	certDir                                              string           // empty without TLS
	tlsFiles                                             regions.TLSFiles // the client's files, if they can have any name
}

// findDatabaseContainer returns the container that starts a known database, or else the only one, or else the one named after the
// StatefulSet, or nil.
func findDatabaseContainer(c clusterInventory, sts map[string]any) (map[string]any, startupConfig) {
	all := nestedObjects(sts, "spec", "template", "spec", "containers")
	pods, err := parsePodTemplate(c, sts)
	known, found := pods.FindInvocation()
	for _, container := range all {
		if err == nil && found && nestedString(container, "name") == known.Container {
			return container, parseStartupConfig(known, c, sts)
		}
	}
	for _, container := range all {
		if len(all) == 1 || nestedString(container, "name") == objectName(sts) {
			return container, startupConfig{}
		}
	}
	return nil, startupConfig{}
}

// parsePodTemplate parses a StatefulSet's pod template and resolves the variables that come from ConfigMaps.
func parsePodTemplate(c clusterInventory, sts map[string]any) (startup.PodTemplate, error) {
	pods, err := startup.ParsePodTemplate(nestedMap(sts, "spec", "template"), nestedString(sts, "spec", "serviceName"), c.Namespace,
		c.Domain)
	pods.Imported = map[string]map[string]string{}
	data := func(ref map[string]any) map[string]any {
		return nestedMap(findObject(c.Objects, "ConfigMap", nestedString(ref, "name")), "data")
	}
	for _, container := range allContainers(sts) {
		imported := map[string]string{}
		for _, from := range nestedObjects(container, "envFrom") {
			for key, value := range data(nestedMap(from, "configMapRef")) {
				imported[nestedString(from, "prefix")+key], _ = value.(string)
			}
		}
		for _, e := range nestedObjects(container, "env") {
			if ref := nestedMap(e, "valueFrom", "configMapKeyRef"); ref != nil {
				imported[nestedString(e, "name")] = nestedString(data(ref), nestedString(ref, "key"))
			}
		}
		pods.Imported[nestedString(container, "name")] = imported
	}
	return pods, err
}

// parseStartupConfig reads the advertised host name and the certificate location. It also checks the port, because the profile's commands
// use a fixed one.
func parseStartupConfig(invocation startup.Invocation, c clusterInventory, sts map[string]any) startupConfig {
	facts, line := invocation.Known, invocation.Command
	config, flags := startupConfig{profile: facts.Name, title: facts.CommandLine.Title, model: string(facts.Model)}, facts.CommandLine
	unsupported := func(format string, args ...any) startupConfig {
		config.unsupportedReason = fmt.Sprintf(format, args...)
		return config
	}
	if !facts.Topology.UserBase {
		return unsupported("profile \"%s\" only supports databases that quorate installed", facts.Name)
	}
	if len(flags.URLs) > 0 {
		if where := findMembershipScript(facts, c, sts); where != "" {
			return unsupported("%s adds or removes members outside of quorate's control. Remove that logic and roll out the change before "+
				"adopting", where)
		}
		return parseURLStartupConfig(config, invocation, c.Cluster)
	}
	if !line.IsFlagEnabled(flags.Insecure) {
		config.certDir, _ = line.FlagValue([]string{flags.Certificates})
		if !strings.HasPrefix(config.certDir, "/") {
			return unsupported("its command does not specify an absolute certificate directory (%s)", flags.Certificates)
		}
	}
	port := strconv.Itoa(facts.SeedPort)
	for _, flag := range flags.Listens {
		value, _ := line.FlagValue([]string{flag})
		if _, listenPort := startup.CutPort(value); listenPort != "" && listenPort != port {
			return unsupported("the database listens on %s, whereas profile \"%s\" only supports port %s", value, facts.Name, port)
		}
	}
	value, found := line.FlagValue(flags.Advertised)
	if !found {
		return unsupported("its command does not specify an advertised host name (%s)", flags.Advertised[0])
	}
	host := strings.TrimSuffix(value, ":"+port)
	if strings.ContainsAny(host, "$`() :") || !strings.Contains(host, "{pod}") {
		return unsupported("quorate could not work out each pod's host name from the advertised address (%s)", value)
	}
	config.advertised = hostNameTemplate(host, c.Cluster)
	return config
}

// hostNameTemplate replaces the cluster-specific parts of a replica's host name with placeholders.
func hostNameTemplate(host string, c Cluster) string {
	host = strings.ReplaceAll(host, "."+c.Namespace+".svc", ".{namespace}.svc")
	if rest, ok := strings.CutSuffix(host, ".svc."+c.Domain); ok {
		return rest + ".svc.{domain}"
	}
	if rest, ok := strings.CutSuffix(host, "."+c.Namespace); ok && strings.Contains(rest, ".") { // otherwise the label is the Service name
		return rest + ".{namespace}"
	}
	return host
}
