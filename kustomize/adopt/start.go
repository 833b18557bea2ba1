package adopt

import (
	"fmt"
	"strconv"
	"strings"

	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// start describes how a container starts a recognised database. unsupportedReason is set if its profile cannot be used. The zero value
// means an unrecognised container.
type start struct {
	profile, title, model, advertised, why string
	certificates                           string           // empty without TLS
	files                                  regions.TLSFiles // the client's files, if they can have any name
}

// mainContainer returns the container that starts a known database, or else the only one, or else the one named after the StatefulSet, or
// nil.
func mainContainer(c collected, set map[string]any) (map[string]any, start) {
	all := items(set, "spec", "template", "spec", "containers")
	pods, err := podsOf(c, set)
	known, found := pods.Start()
	for _, container := range all {
		if err == nil && found && text(container, "name") == known.Container {
			return container, readStart(known, c, set)
		}
	}
	for _, container := range all {
		if len(all) == 1 || text(container, "name") == nameOf(set) {
			return container, start{}
		}
	}
	return nil, start{}
}

// podsOf parses a StatefulSet's pod template and resolves the variables that come from ConfigMaps.
func podsOf(c collected, set map[string]any) (startup.Pods, error) {
	pods, err := startup.Of(fields(set, "spec", "template"), text(set, "spec", "serviceName"), c.Namespace, c.Domain)
	pods.Imported = map[string]map[string]string{}
	data := func(ref map[string]any) map[string]any {
		return fields(named(c.Objects, "ConfigMap", text(ref, "name")), "data")
	}
	for _, container := range containersOf(set) {
		own := map[string]string{}
		for _, from := range items(container, "envFrom") {
			for key, value := range data(fields(from, "configMapRef")) {
				own[text(from, "prefix")+key], _ = value.(string)
			}
		}
		for _, e := range items(container, "env") {
			if ref := fields(e, "valueFrom", "configMapKeyRef"); ref != nil {
				own[text(e, "name")] = text(data(ref), text(ref, "key"))
			}
		}
		pods.Imported[text(container, "name")] = own
	}
	return pods, err
}

// readStart reads the advertised host name and the certificate location. It also checks the port, because the profile's commands use a
// fixed one.
func readStart(started startup.Start, c collected, set map[string]any) start {
	known, line := started.Known, started.Command
	how, flags := start{profile: known.Name, title: known.Running.Title, model: known.Model}, known.Running
	because := func(format string, args ...any) start {
		how.why = fmt.Sprintf(format, args...)
		return how
	}
	if !known.Topology.OwnBase {
		return because("profile \"%s\" only supports databases that quorate installed", known.Name)
	}
	if len(flags.URLs) > 0 {
		if where := changesMembers(known, c, set); where != "" {
			return because("%s adds or removes members outside of quorate's control. Remove that logic and roll out the change before "+
				"adopting", where)
		}
		return readURLs(how, started, c.Cluster)
	}
	if !line.On(flags.Insecure) {
		how.certificates, _ = line.Value([]string{flags.Certificates})
		if !strings.HasPrefix(how.certificates, "/") {
			return because("its command does not specify an absolute certificate directory (%s)", flags.Certificates)
		}
	}
	port := strconv.Itoa(known.SeedPort)
	for _, flag := range flags.Listens {
		value, _ := line.Value([]string{flag})
		if _, at := startup.CutPort(value); at != "" && at != port {
			return because("the database listens on %s, whereas profile \"%s\" only supports port %s", value, known.Name, port)
		}
	}
	value, found := line.Value(flags.Advertised)
	if !found {
		return because("its command does not specify an advertised host name (%s)", flags.Advertised[0])
	}
	host := strings.TrimSuffix(value, ":"+port)
	if strings.ContainsAny(host, "$`() :") || !strings.Contains(host, "{pod}") {
		return because("quorate could not work out each pod's host name from the advertised address (%s)", value)
	}
	how.advertised = pattern(host, c.Cluster)
	return how
}

// pattern replaces the cluster-specific parts of a replica's host name with placeholders.
func pattern(host string, c Cluster) string {
	host = strings.ReplaceAll(host, "."+c.Namespace+".svc", ".{namespace}.svc")
	if rest, ok := strings.CutSuffix(host, ".svc."+c.Domain); ok {
		return rest + ".svc.{domain}"
	}
	if rest, ok := strings.CutSuffix(host, "."+c.Namespace); ok && strings.Contains(rest, ".") { // otherwise the label is the Service name
		return rest + ".{namespace}"
	}
	return host
}
