//go:build linux

package network

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"strings"

	"github.com/vishvananda/netlink"

	"quorate.dev/quorate/cmd/sandbox/internal/addresses"
	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// CheckSubnetAvailable returns nil if at least one of the plans is unused on this machine. Otherwise the error lists the conflicts.
func CheckSubnetAvailable(plans []addresses.Plan) error {
	var conflicts []string
	for _, plan := range plans {
		err := (Network{}).checkCIDRUnused(plan.CIDR())
		if !errors.Is(err, state.ErrNetworkInUse) {
			return err
		}
		conflicts = append(conflicts, err.Error())
	}
	return fmt.Errorf("no /18 subnet of %s is free (%s): remove a sandbox with `sandbox down`, or delete the conflicting links or "+
		"routes", addresses.ReservedCIDR(), strings.Join(conflicts, "; "))
}

// ProbeLinkCreation tries to create a bridge and a veth pair. Call it only in a temporary network namespace.
func ProbeLinkCreation() error {
	bridge := &netlink.Bridge{LinkAttrs: netlink.LinkAttrs{Name: "probe0"}}
	if err := netlink.LinkAdd(bridge); err != nil {
		return fmt.Errorf("bridge: %w", err)
	}
	if err := netlink.LinkAdd(&netlink.Veth{LinkAttrs: netlink.LinkAttrs{Name: "probe1"}, PeerName: "probe2"}); err != nil {
		return fmt.Errorf("veth: %w", err)
	}
	return nil
}

// ProbeNftRules tries to install the rules of a network partition. Call it only in a temporary network namespace.
func ProbeNftRules(ctx context.Context) error {
	allSources := []netip.Prefix{addresses.ReservedCIDR()}
	nft, err := exec.LookPath("nft")
	if err != nil {
		return nil //nolint:nilerr // a missing installation is reported separately
	}
	cmd := exec.CommandContext(ctx, nft, "-f", "-")
	cmd.Stdin = strings.NewReader(RenderNftRuleset(hosts.PacketFilter{DropAllFrom: allSources, DropNewFrom: allSources}))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, strings.TrimSpace(string(out)))
	}
	return nil
}
