package endpoints

import (
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/regions"
)

// The probe starts an attempt every ProbeInterval, and gives it up after ProbeTimeout. It exits after ProbeIdleTime without input.
const (
	ProbeInterval = 500 * time.Millisecond
	ProbeTimeout  = 4 * time.Second
	ProbeIdleTime = 15 * time.Second
)

// ProbeFormatVersion is the version of the probe's request and output. Minor versions only add keys.
const ProbeFormatVersion = "1.0"

// Service is the address of one cluster's endpoint for writes.
type Service struct {
	Host string
	Port int
}

// ServiceIn returns the address that applications in a cluster use, given its built objects. Port is 0 if no Service leads to the proxies.
func ServiceIn(t *regions.Topology, c regions.Cluster, objects []map[string]any) Service {
	return Service{
		Host: regions.EndpointServiceName(t.Metadata.Name) + "." + c.Namespace + ".svc",
		Port: findServicePort(t.Metadata.Name, t.ProfileFacts().Endpoints.Port, objects),
	}
}

// ProbeRequest is the argument of a profile's endpoints.probe.
type ProbeRequest struct {
	FormatVersion string `json:"format_version"`
	Host          string `json:"host"`
	Port          int    `json:"port"`
	// Write makes each attempt commit instead of read.
	Write           bool    `json:"write"`
	IntervalSeconds float64 `json:"interval_seconds"`
	TimeoutSeconds  int     `json:"timeout_seconds"`
	IdleSeconds     float64 `json:"idle_seconds"`
}

// ProbeCommand returns the command that probes the Service from a replica.
func (s Service) ProbeCommand(probe profiles.Hook, write bool) []string {
	return dbconfig.WithJSON(probe, profiles.PlaceholderRequest, ProbeRequest{
		ProbeFormatVersion, s.Host, s.Port, write, ProbeInterval.Seconds(), int(ProbeTimeout.Seconds()), ProbeIdleTime.Seconds(),
	}).Argv
}

// PodLabels returns the labels in the pod template of a workload among a cluster's objects.
func PodLabels(objects []map[string]any, kind, name string) map[string]string {
	out := map[string]string{}
	labels, _ := field(findObject(objects, kind, name), "spec", "template", "metadata", "labels").(map[string]any)
	for key, value := range labels {
		out[key], _ = value.(string)
	}
	return out
}
