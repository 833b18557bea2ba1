// Package endpoints describes the proxies of spec.endpoints: their objects, and what one reports about itself. The package is pure.
package endpoints

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// IsProxyObject reports whether an object of an overlay belongs to the proxies.
func IsProxyObject(t *regions.Topology, ref regions.ObjectRef) bool {
	if t.Spec.Endpoints == nil {
		return false
	}
	return ref.Name == regions.ProxyName(t.Metadata.Name) ||
		ref.IsBuiltinKind("Service") && ref.Name == regions.EndpointServiceName(t.Metadata.Name)
}

// DesiredConfiguration returns the Checksum of the configuration among a cluster's objects.
func DesiredConfiguration(t *regions.Topology, objects []map[string]any) string {
	for _, object := range objects {
		metadata, _ := object["metadata"].(map[string]any)
		if data, ok := object["data"].(map[string]any); ok && metadata["name"] == regions.ProxyName(t.Metadata.Name) {
			text, _ := data[t.ProfileFacts().Endpoints.Configuration].(string)
			return Checksum(text)
		}
	}
	return ""
}

// Checksum identifies a file in a Report. It ignores ASCII white space.
func Checksum(content string) string {
	words := strings.FieldsFunc(content, func(r rune) bool { return strings.ContainsRune(" \t\n\v\f\r", r) })
	sum := sha256.Sum256([]byte(strings.Join(words, "")))
	return hex.EncodeToString(sum[:])
}

// Report is the output of the profile's endpoints.status in one proxy.
type Report struct {
	// Configuration and Trusted are the checksums of the loaded configuration and CA bundle.
	Configuration, Trusted string
	// Rejected is the checksum of a configuration that the proxy could not load, for this Reason.
	Rejected, Reason string
	// Writes is a replica to which the proxy sends writes, or "".
	Writes string
}

// Read parses the result of a query: lines of a key and a value. It ignores unknown keys.
func Read(output string, failure error) (Report, error) {
	if failure != nil {
		return Report{}, failure
	}
	var r Report
	var format string
	fields := map[string]*string{
		"format": &format, "configuration": &r.Configuration, "trusted": &r.Trusted,
		"rejected-configuration": &r.Rejected, "write": &r.Writes,
	}
	for line := range strings.Lines(output) {
		switch words := strings.Fields(line); {
		case len(words) < 2:
		case words[0] == "reason":
			r.Reason = texts.SafeLine(strings.Join(words[1:], " "))
		case fields[words[0]] != nil:
			*fields[words[0]] = texts.SafeValue(words[1])
		}
	}
	if format != "1" || r.Configuration == "" || r.Trusted == "" {
		return Report{}, fmt.Errorf("its status is not of format 1: %q", texts.SafeLine(output))
	}
	return r, nil
}

// LogsCommand returns the command that shows the logs of a cluster's proxies.
func LogsCommand(t *regions.Topology, cluster string) string {
	c, _ := t.ClusterByName(cluster)
	return fmt.Sprintf("kubectl --context %s -n %s logs deployment/%s", c.Context, c.Namespace, regions.ProxyName(t.Metadata.Name))
}
