package endpoints

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// ConnectionString returns what applications connect with, given each cluster's built objects. If the clusters' Services differ, it is
// the string of most clusters. It is empty without spec.endpoints, or if no Service leads to the port for writes.
func ConnectionString(t *regions.Topology, desired map[string][]map[string]any) string {
	host, port, _ := Address(t, desired)
	if port == 0 {
		return ""
	}
	return t.ProfileFacts().Endpoints.ConnectionStringFor(net.JoinHostPort(host, strconv.Itoa(port)))
}

// Address returns the host and the port of ConnectionString, or the port 0. named has all ports of the first cluster's Service.
func Address(t *regions.Topology, desired map[string][]map[string]any) (host string, port int, named map[string]int) {
	if port = commonPort(servicePorts(t, desired)); port == 0 {
		return "", 0, nil
	}
	service, first := regions.EndpointServiceName(t.Metadata.Name), t.OrderedClusters()[0]
	named = map[string]int{}
	for _, object := range desired[first.Name] {
		var parsed struct {
			Metadata struct{ Name string }
			Spec     struct {
				Ports []struct {
					Name string
					Port int
				}
			}
		}
		if object["kind"] != "Service" {
			continue
		}
		if text, _ := json.Marshal(object); json.Unmarshal(text, &parsed) == nil && parsed.Metadata.Name == service {
			for _, p := range parsed.Spec.Ports {
				named[p.Name] = p.Port
			}
		}
	}
	return service + "." + first.Namespace + ".svc", port, named
}

// Warnings reports the clusters in which ConnectionString does not work.
func Warnings(t *regions.Topology, desired map[string][]map[string]any) (out regions.Problems) {
	ports, service := servicePorts(t, desired), regions.EndpointServiceName(t.Metadata.Name)
	common := commonPort(ports)
	clusters := map[int][]string{}
	for _, p := range ports {
		clusters[p.port] = append(clusters[p.port], p.cluster)
	}
	for _, port := range lists.SortedUnique(lists.Map(ports, func(p servicePort) int { return p.port })) {
		p := regions.Problem{Severity: regions.SeverityWarning, Code: load.CodeEndpointNotServed, Path: "spec.endpoints"}
		switch where := strings.Join(clusters[port], ", "); port {
		case 0:
			p.Message = fmt.Sprintf("in %s, no Service %s has a port that leads to the proxies' port for writes", where, service)
			p.Hint = "correct the patch or component, so that the Service keeps its name, selector and targetPort"
		case common:
			continue
		default:
			p.Message = fmt.Sprintf("in %s, Service %s has port %d, but the connection string has port %d", where, service, port, common)
			p.Hint = "change the port in all clusters with spec.patches, or use another connection string in those clusters"
		}
		out = append(out, p)
	}
	return out
}

// servicePort is the port on which a cluster's Service accepts writes, or 0.
type servicePort struct {
	cluster string
	port    int
}

func servicePorts(t *regions.Topology, desired map[string][]map[string]any) (out []servicePort) {
	spec := t.ProfileFacts().Endpoints
	if t.Spec.Endpoints == nil || spec == nil {
		return nil
	}
	for _, c := range t.OrderedClusters() {
		if objects, isBuilt := desired[c.Name]; isBuilt {
			out = append(out, servicePort{c.Name, findServicePort(t.Metadata.Name, spec.Port, objects)})
		}
	}
	return out
}

// commonPort returns the port of most clusters, or else of the first.
func commonPort(ports []servicePort) (common int) {
	counts := map[int]int{}
	for _, p := range ports {
		if p.port != 0 {
			counts[p.port]++
		}
		if counts[p.port] > counts[common] {
			common = p.port
		}
	}
	return common
}

// findServicePort returns the Service's port that leads to a port of the proxies, or 0. Of several, it prefers the same number.
func findServicePort(deployment string, proxyPort int, objects []map[string]any) (port int) {
	service := field(findObject(objects, "Service", regions.EndpointServiceName(deployment)), "spec")
	pod := field(findObject(objects, "Deployment", regions.ProxyName(deployment)), "spec", "template")
	selector, _ := field(service, "selector").(map[string]any)
	for label, value := range selector {
		if fmt.Sprint(field(pod, "metadata", "labels", label)) != fmt.Sprint(value) {
			return 0
		}
	}
	targets := []string{strconv.Itoa(proxyPort)}
	for _, p := range lists.FlatMap(items(field(pod, "spec", "containers")), func(c any) []any { return items(field(c, "ports")) }) {
		if fmt.Sprint(field(p, "containerPort")) == targets[0] {
			targets = append(targets, fmt.Sprint(field(p, "name")))
		}
	}
	for _, p := range items(field(service, "ports")) {
		number, _ := strconv.Atoi(fmt.Sprint(field(p, "port")))
		leadsThere := len(selector) > 0 && slices.Contains(targets, fmt.Sprint(cmp.Or(field(p, "targetPort"), field(p, "port"))))
		if leadsThere && (port == 0 || number == proxyPort) {
			port = number
		}
	}
	return port
}

func findObject(objects []map[string]any, kind, name string) map[string]any {
	for _, object := range objects {
		if regions.IsKind(object, kind) && field(object, "metadata", "name") == name {
			return object
		}
	}
	return nil
}

func field(value any, path ...string) any {
	for _, key := range path {
		fields, _ := value.(map[string]any)
		value = fields[key]
	}
	return value
}

func items(value any) []any {
	list, _ := value.([]any)
	return list
}
