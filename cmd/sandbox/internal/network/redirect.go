//go:build linux

package network

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
)

// ingressHandle is the fixed handle of an ingress qdisc, "ffff:" in tc(8).
const ingressHandle = 0xffff0000

// ConfigureDelayLinePort sets up the delay line's bridge port. The delay line resends frames with their original MAC addresses, so the
// bridge must not learn those addresses on this port, nor flood the frames of other hosts to it.
func (n Network) ConfigureDelayLinePort(layout hosts.Layout) error {
	name := n.vethName(layout.DelayLineHost().Address)
	port, err := netlink.LinkByName(name)
	if err == nil {
		err = errors.Join(netlink.LinkSetLearning(port, false), netlink.LinkSetFlood(port, false))
	}
	if err != nil {
		return fmt.Errorf("configure bridge port %s: %w", name, err)
	}
	return nil
}

// RedirectDelayedFlows sends the packets that a host sends over a link to the delay line, before they reach the bridge. The tc
// filters are on the machine's end of the host's veth pair, and are deleted with it.
func (n Network) RedirectDelayedFlows(layout hosts.Layout, host hosts.Host) error {
	veth, err := netlink.LinkByName(n.vethName(host.Address))
	if errors.As(err, &netlink.LinkNotFoundError{}) {
		return nil // The host is not attached. AttachHost adds the filters.
	}
	if err == nil {
		err = replaceRedirects(veth, layout.DelayedFlows(host), n.vethName(layout.DelayLineHost().Address))
	}
	if err != nil {
		return fmt.Errorf("set the tc filters of %s: %w; links need the kernel modules sch_ingress, cls_u32 and act_mirred: load them, "+
			"or run `sandbox link reset`", host.Name, err)
	}
	return nil
}

// replaceRedirects adds the new filters before it deletes the previous ones, so that no packet of an unchanged link bypasses the queue.
func replaceRedirects(veth netlink.Link, flows []hosts.Flow, targetName string) error {
	qdiscs, err := RetryInterruptedDump(func() ([]netlink.Qdisc, error) { return netlink.QdiscList(veth) })
	if err != nil {
		return err
	}
	ingress := &netlink.Ingress{
		QdiscAttrs: netlink.QdiscAttrs{LinkIndex: veth.Attrs().Index, Handle: ingressHandle, Parent: netlink.HANDLE_INGRESS},
	}
	exists := slices.ContainsFunc(qdiscs, func(q netlink.Qdisc) bool { return q.Type() == ingress.Type() })
	switch {
	case len(flows) == 0 && exists:
		return netlink.QdiscDel(ingress)
	case len(flows) == 0:
		return nil
	case !exists:
		if err := netlink.QdiscAdd(ingress); err != nil {
			return err
		}
	}
	previous, err := RetryInterruptedDump(func() ([]netlink.Filter, error) { return netlink.FilterList(veth, ingressHandle) })
	if err != nil {
		return err
	}
	if err := addRedirects(veth, flows, targetName, previous); err != nil {
		return err
	}
	for _, filter := range previous {
		attributes := *filter.Attrs()
		attributes.Handle = 0 // deletes all filters of this priority
		if err := netlink.FilterDel(&netlink.U32{FilterAttrs: attributes}); err != nil && !errors.Is(err, unix.ENOENT) {
			return err
		}
	}
	return nil
}

// addRedirects adds a filter for each flow, at two priorities that the existing filters do not use: a priority has only one protocol.
func addRedirects(veth netlink.Link, flows []hosts.Flow, targetName string, existing []netlink.Filter) error {
	target, err := netlink.LinkByName(targetName)
	if err != nil {
		return fmt.Errorf("find %s: %w", targetName, err)
	}
	priority := uint16(2)
	for slices.ContainsFunc(existing, func(f netlink.Filter) bool { return f.Attrs().Priority/2 == priority/2 }) {
		priority += 2
	}
	for _, flow := range flows {
		attributes := netlink.FilterAttrs{LinkIndex: veth.Attrs().Index, Parent: ingressHandle, Priority: priority, Protocol: unix.ETH_P_IP}
		source, destination := 12, 16 // offsets in the IP header (RFC 791, section 3.1; RFC 8200, section 3)
		if flow.Source.Addr().Is6() {
			attributes.Priority, attributes.Protocol, source, destination = priority+1, unix.ETH_P_IPV6, 8, 24
		}
		keys := append(u32Keys(flow.Source, source), u32Keys(flow.Destination, destination)...)
		err := netlink.FilterAdd(&netlink.U32{
			FilterAttrs: attributes, Sel: &netlink.TcU32Sel{Flags: netlink.TC_U32_TERMINAL, Keys: slices.Clip(keys)},
			Actions: []netlink.Action{netlink.NewMirredAction(target.Attrs().Index)},
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// u32Keys matches the address at offset against a network, 32 bits at a time (tc-u32(8)).
func u32Keys(network netip.Prefix, offset int) []netlink.TcU32Key {
	var keys []netlink.TcU32Key
	address := toIPNet(network.Masked())
	for at := 0; at < len(address.IP); at += 4 {
		keys = append(keys, netlink.TcU32Key{
			Off: int32(offset + at), Val: binary.BigEndian.Uint32(address.IP[at:]), Mask: binary.BigEndian.Uint32(address.Mask[at:]),
		})
	}
	return keys
}
