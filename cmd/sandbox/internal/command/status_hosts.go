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
}

func orDash(text string) string {
	return cmp.Or(text, "-")
}
