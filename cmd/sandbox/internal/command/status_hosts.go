package command

import (
	"cmp"
	"fmt"
	"io"

	"quorate.dev/quorate/cmd/sandbox/internal/clusters"
	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// clientHostStatuses lists all client hosts, whether or not they are running.
func clientHostStatuses(spec *state.Spec) []clusters.HostStatus {
	layout, err := hosts.NewLayout(spec)
	if err != nil {
		return nil // reading the cluster statuses has already reported this error
	}
	var clientHosts []clusters.HostStatus
	for _, host := range layout.Hosts {
		if host.Kind == hosts.Client {
			clientHosts = append(clientHosts, clusters.HostStatus{Name: host.Name, Address: host.Address.String()})
		}
	}
	return clientHosts
}

func (d sandboxStatus) writeHostsAndPartitions(table io.Writer) {
	fmt.Fprintln(table, "\nHOST\tKIND\tRUNNING\tADDRESS\tPOD CIDR\tZONE")
	for _, cluster := range d.Clusters {
		for _, host := range cluster.Hosts {
			kind := hosts.ControlPlane
			if host.PodCIDR != "" {
				kind = hosts.Node
			}
			fmt.Fprintf(table, "%s\t%s\t%t\t%s\t%s\t%s\n", host.Name, kind, host.Running, host.Address, orDash(host.PodCIDR),
				orDash(host.Zone))
		}
	}
	for _, host := range d.ClientHosts {
		fmt.Fprintf(table, "%s\t%s\t-\t%s\t-\t-\n", host.Name, hosts.Client, host.Address)
	}
	fmt.Fprintln(table)
	for _, partition := range d.Partitions {
		relation := "and"
		if partition.OneWay {
			relation = "cannot connect to"
		}
		fmt.Fprintf(table, "partition: %s %s %s\n", partition.From, relation, partition.To)
	}
	if len(d.Partitions) == 0 {
		fmt.Fprintln(table, "partition: none")
	}
	for _, link := range d.Links {
		fmt.Fprintf(table, "link: %s and %s, RTT %s, bandwidth %s\n", link.A, link.B, link.RTT, link.Bandwidth)
	}
}

func orDash(text string) string {
	return cmp.Or(text, "-")
}

// loadBalancerStatus describes the implementation of Services of type LoadBalancer. All fields except Kind apply only to the simulated
// load balancer.
type loadBalancerStatus struct {
	Kind       string                     `json:"kind"`
	DNSServer  string                     `json:"dns_server,omitempty"` // resolves the host names
	EventsFile string                     `json:"events,omitempty"`
	Settings   state.LoadBalancerSettings `json:"settings,omitzero"`
}

// describeLoadBalancer returns nil if the sandbox has no load balancers.
func (a *app) describeLoadBalancer(spec *state.Spec) *loadBalancerStatus {
	layout, err := hosts.NewLayout(spec)
	if err != nil || spec.LoadBalancer == "" {
		return nil // reading the cluster statuses has already reported the error
	}
	status := &loadBalancerStatus{Kind: spec.LoadBalancer, Settings: spec.LoadBalancerSettings}
	if spec.LoadBalancer == state.LoadBalancerSimulated {
		status.DNSServer, status.EventsFile = layout.Plan.LoadBalancerHostIP().String(), a.dir.LoadBalancerEventsFile()
	}
	return status
}

// writeNetworks prints nothing for a flat network without load balancers.
func (d sandboxStatus) writeNetworks(table io.Writer) {
	if d.PodNetwork == "" && d.LoadBalancer == nil {
		return
	}
	fmt.Fprintln(table, "\nCLUSTER\tPOD CIDR\tNODE CIDR\tSERVICE CIDR\tLOAD BALANCER CIDR")
	for _, c := range d.Clusters {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", c.Name, c.PodCIDR, c.NodeCIDR, c.ServiceCIDR, orDash(c.LoadBalancerCIDR))
	}
	fmt.Fprintf(table, "\npod network: %s\n", cmp.Or(d.PodNetwork, state.PodNetworkFlat))
	switch lb := d.LoadBalancer; {
	case lb == nil:
	case lb.Kind == state.LoadBalancerSimulated:
		fmt.Fprintf(table, "load balancer: %s (address delay %s, target delay %s, hairpin %t); events in %s\n", lb.Kind,
			lb.Settings.AddressDelay, lb.Settings.TargetDelay, lb.Settings.Hairpin, lb.EventsFile)
	default:
		fmt.Fprintf(table, "load balancer: %s\n", lb.Kind)
	}
}
