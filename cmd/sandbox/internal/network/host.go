//go:build linux

package network

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"strings"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/namespaces"
)

// hostInterfaceName is the name of the veth interface inside every emulated host.
const hostInterfaceName = "eth0"

// sandboxRouteProtocol distinguishes the sandbox's routes from those of the CNI plugins (ip-route(8), "proto").
const sandboxRouteProtocol = netlink.RouteProtocol(155)

// AttachHost connects the emulated host whose init process is pid, and configures its addresses, routes and packet filter. It is
// idempotent.
func (n Network) AttachHost(ctx context.Context, layout hosts.Layout, host hosts.Host, pid int) error {
	if err := n.configureHostNetwork(ctx, layout, host, pid); err != nil {
		return fmt.Errorf("connect %s: %w", host.Name, err)
	}
	return nil
}

func (n Network) configureHostNetwork(ctx context.Context, layout hosts.Layout, host hosts.Host, pid int) error {
	namespace, err := netns.GetFromPid(pid)
	if err != nil {
		return fmt.Errorf("open its network namespace (pid %d): %w", pid, err)
	}
	defer func() { _ = namespace.Close() }()
	handle, err := netlink.NewHandleAt(namespace, unix.NETLINK_ROUTE)
	if err != nil {
		return fmt.Errorf("enter its network namespace: %w", err)
	}
	defer handle.Close()
	link, err := n.ensureVethPair(handle, host, namespace)
	if err != nil {
		return fmt.Errorf("attach the host to the bridge: %w", err)
	}
	if err := configureInterfaces(handle, link, layout.Plan.Networks(netip.PrefixFrom(host.Address,
		layout.Plan.HostCIDR().Bits()))); err != nil {
		return err
	}
	if err := syncRoutes(handle, link, layout.Routes(host)); err != nil {
		return err
	}
	if err := n.ensurePodBridge(handle, host); err != nil {
		return err
	}
	if host.Kind == hosts.LoadBalancer {
		if err := addLocalRoute(handle, layout.Plan.AllLoadBalancersCIDR()); err != nil {
			return err
		}
	}
	return errors.Join(ApplyPartitionRules(ctx, layout, host, pid), n.RedirectDelayedFlows(layout, host))
}

// addLocalRoute makes all addresses of a network local to a host, so that it replies to ARP requests for them and can listen on them.
func addLocalRoute(handle *netlink.Handle, network netip.Prefix) error {
	loopback, err := handle.LinkByName("lo")
	if err == nil {
		err = handle.RouteReplace(&netlink.Route{
			LinkIndex: loopback.Attrs().Index, Dst: toIPNet(network), Table: unix.RT_TABLE_LOCAL, Type: unix.RTN_LOCAL,
			Scope: netlink.SCOPE_HOST,
		})
	}
	if err != nil {
		return fmt.Errorf("add a local route for %s: %w", network, err)
	}
	return nil
}

// ensureVethPair returns the host's end of its veth pair, and ensures that the other end is attached to the bridge.
func (n Network) ensureVethPair(handle *netlink.Handle, host hosts.Host, namespace netns.NsHandle) (netlink.Link, error) {
	link, err := handle.LinkByName(hostInterfaceName)
	if errors.As(err, &netlink.LinkNotFoundError{}) {
		if err := n.createVethPair(host, namespace); err != nil {
			return nil, err
		}
		return handle.LinkByName(hostInterfaceName)
	}
	if err != nil {
		return nil, err
	}
	bridge, err := netlink.LinkByName(n.bridgeName())
	if err != nil {
		return nil, fmt.Errorf("find bridge %s: %w", n.bridgeName(), err)
	}
	veth, err := netlink.LinkByName(n.vethName(host.Address))
	if err == nil && veth.Attrs().MasterIndex != bridge.Attrs().Index {
		err = netlink.LinkSetMaster(veth, bridge)
	}
	if err != nil {
		return nil, fmt.Errorf("attach %s to bridge %s: %w", n.vethName(host.Address), n.bridgeName(), err)
	}
	return link, nil
}

// createVethPair creates the host's veth pair with one end on the bridge, replacing any stale pair from a previous run.
func (n Network) createVethPair(host hosts.Host, namespace netns.NsHandle) error {
	bridge, err := netlink.LinkByName(n.bridgeName())
	if err != nil {
		return fmt.Errorf("find bridge %s: %w", n.bridgeName(), err)
	}
	if old, err := netlink.LinkByName(n.vethName(host.Address)); err == nil {
		if err := deleteLink(old); err != nil {
			return err
		}
	}
	attributes := netlink.NewLinkAttrs()
	attributes.Name, attributes.MasterIndex = n.vethName(host.Address), bridge.Attrs().Index
	veth := &netlink.Veth{
		LinkAttrs: attributes, PeerName: hostInterfaceName, PeerHardwareAddr: n.macAddress(host.Address),
		PeerNamespace: netlink.NsFd(int(namespace)),
	}
	if err := netlink.LinkAdd(veth); err != nil {
		return fmt.Errorf("create veth pair %s: %w", attributes.Name, err)
	}
	if err := netlink.LinkSetUp(veth); err != nil {
		return fmt.Errorf("bring %s up: %w", attributes.Name, err)
	}
	return nil
}

// PodBridgeName is the name of the bridge for a node's pods.
const PodBridgeName = "cni0"

// ensurePodBridge creates a node's pod bridge before the CNI plugin does, with a fixed MAC address. Otherwise the bridge would use the
// lowest MAC address of its ports, which changes as pods are created and deleted. Pods would then lose packets to their gateway for
// several seconds, until they refreshed their ARP caches.
func (n Network) ensurePodBridge(handle *netlink.Handle, host hosts.Host) error {
	if host.Kind != hosts.Node {
		return nil
	}
	attributes := netlink.NewLinkAttrs()
	attributes.Name, attributes.HardwareAddr = PodBridgeName, n.macAddress(host.Pods.Addr().Next())
	err := handle.LinkAdd(&netlink.Bridge{LinkAttrs: attributes})
	if err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("create the pod bridge: %w", err)
	}
	return nil
}

// configureInterfaces brings up loopback and the host's link, and assigns its addresses. They are known to be unique, so it skips IPv6
// duplicate address detection (RFC 4862, section 5.4), which would delay their use.
func configureInterfaces(handle *netlink.Handle, link netlink.Link, addresses []netip.Prefix) error {
	loopback, err := handle.LinkByName("lo")
	if err == nil {
		err = handle.LinkSetUp(loopback)
	}
	if err != nil {
		return fmt.Errorf("bring its loopback up: %w", err)
	}
	for _, address := range addresses {
		if err := handle.AddrReplace(link, &netlink.Addr{IPNet: toIPNet(address), Flags: unix.IFA_F_NODAD}); err != nil {
			return fmt.Errorf("assign address %s: %w", address, err)
		}
	}
	if err := handle.LinkSetUp(link); err != nil {
		return fmt.Errorf("bring its link up: %w", err)
	}
	return nil
}

// syncRoutes adds the wanted routes, and removes any other route that the sandbox added to the link.
func syncRoutes(handle *netlink.Handle, link netlink.Link, wanted []hosts.Route) error {
	index, keep := link.Attrs().Index, map[netip.Prefix]bool{}
	for _, route := range wanted {
		keep[route.To] = true
		added := &netlink.Route{LinkIndex: index, Dst: toIPNet(route.To), Gw: route.Via.AsSlice(), Protocol: sandboxRouteProtocol}
		if !route.Via.IsValid() {
			added.Scope = netlink.SCOPE_LINK
		}
		if err := handle.RouteReplace(added); err != nil {
			return fmt.Errorf("add the route to %s: %w", route.To, err)
		}
	}
	ours := &netlink.Route{LinkIndex: index, Protocol: sandboxRouteProtocol}
	routes, err := RetryInterruptedDump(func() ([]netlink.Route, error) {
		return handle.RouteListFiltered(unix.AF_UNSPEC, ours, netlink.RT_FILTER_OIF|netlink.RT_FILTER_PROTOCOL)
	})
	if err != nil {
		return fmt.Errorf("list routes: %w", err)
	}
	for _, route := range routes {
		if route.Dst == nil || keep[toPrefix(route.Dst)] {
			continue
		}
		if err := handle.RouteDel(&route); err != nil && !errors.Is(err, unix.ESRCH) {
			return fmt.Errorf("remove the route to %s: %w", route.Dst, err)
		}
	}
	return nil
}

// ApplyPartitionRules enforces the sandbox's network partitions and its pod network on one host.
func ApplyPartitionRules(ctx context.Context, layout hosts.Layout, host hosts.Host, pid int) error {
	nft, err := exec.LookPath("nft")
	if err != nil {
		return fmt.Errorf("find nft (package nftables): %w", err)
	}
	var output bytes.Buffer
	cmd := exec.CommandContext(ctx, nft, "-f", "-")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(RenderNftRuleset(layout.PacketFilterFor(host))), &output, &output
	if err := namespaces.RunInNamespaces(pid, cmd, namespaces.Network); err != nil {
		return fmt.Errorf("set the nftables rules of %s: %w: %s", host.Name, err, strings.TrimSpace(output.String()))
	}
	return nil
}
