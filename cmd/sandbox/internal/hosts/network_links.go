package hosts

import (
	"net/netip"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// DelayLineHost returns the host that delays the traffic of all links. It is not in Layout.Hosts, because it starts only when a link is
// set. The underscore keeps its name distinct from those of clusters and client hosts.
func (l Layout) DelayLineHost() Host {
	return Host{Name: "delay_line", Kind: DelayLine, Address: l.Plan.DelayLineHostIP()}
}

// Flow matches packets by their source and destination, which have the same IP family.
type Flow struct{ Source, Destination netip.Prefix }

// LinkDirection is the traffic from one side of a link to the other.
type LinkDirection struct {
	From, To  string
	Flows     []Flow
	Delay     time.Duration
	Bandwidth state.Bandwidth
}

// LinkDirections returns both directions of each of the sandbox's links. As in a partition, a load balancer is on its cluster's side.
func (l Layout) LinkDirections() []LinkDirection {
	var directions []LinkDirection
	for _, link := range l.spec.Links {
		for _, sides := range [][2]string{{link.A, link.B}, {link.B, link.A}} {
			direction := LinkDirection{From: sides[0], To: sides[1], Delay: link.RTT / 2, Bandwidth: link.Bandwidth}
			for _, source := range l.sourceCIDRs(direction.From) {
				for _, destination := range l.sourceCIDRs(direction.To) {
					if source.Addr().Is4() == destination.Addr().Is4() {
						direction.Flows = append(direction.Flows, Flow{source, destination})
					}
				}
			}
			directions = append(directions, direction)
		}
	}
	return directions
}

// DelayedFlows returns the flows that a host must send through the delay line. The simulated load balancer sends for all clusters.
func (l Layout) DelayedFlows(sender Host) []Flow {
	var flows []Flow
	for _, direction := range l.LinkDirections() {
		if direction.From == sender.PartitionSide || sender.Kind == LoadBalancer {
			flows = append(flows, direction.Flows...)
		}
	}
	return flows
}
