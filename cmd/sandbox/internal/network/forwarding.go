//go:build linux

package network

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

// forwardRule matches only the packets between two ports of the sandbox's bridge.
func (n Network) forwardRule() string {
	return fmt.Sprintf("FORWARD -i %[1]s -o %[1]s -j ACCEPT", n.bridgeName())
}

// EnsureForwardRules accepts the traffic between emulated hosts if the policy of the machine's FORWARD chain is DROP, as Docker and ufw
// set it. br_netfilter passes bridged packets through that chain, and no rule in another table can override a drop.
func (n Network) EnsureForwardRules(ctx context.Context) error {
	var failures error
	for _, program := range []string{"iptables", "ip6tables"} {
		rules := listForwardChain(ctx, program)
		if slices.Contains(rules, "-P FORWARD DROP") && !slices.Contains(rules, "-A "+n.forwardRule()) {
			failures = errors.Join(failures, runIptables(ctx, program, "-I "+n.forwardRule()))
		}
	}
	return failures
}

// DeleteForwardRules deletes the rules that [Network.EnsureForwardRules] added, if any.
func (n Network) DeleteForwardRules(ctx context.Context) error {
	var failures error
	for _, program := range []string{"iptables", "ip6tables"} {
		for _, rule := range listForwardChain(ctx, program) {
			if rule == "-A "+n.forwardRule() {
				failures = errors.Join(failures, runIptables(ctx, program, "-D "+n.forwardRule()))
			}
		}
	}
	return errors.Join(failures, context.Cause(ctx))
}

// listForwardChain returns nothing if iptables is not installed, the kernel lacks the table, or the user is not root. The sandbox
// cannot have added a rule in those cases.
func listForwardChain(ctx context.Context, program string) []string {
	out, err := exec.CommandContext(ctx, program, "--wait", "-S", "FORWARD").Output()
	if err != nil {
		return nil
	}
	return strings.Split(string(out), "\n")
}

func runIptables(ctx context.Context, program, args string) error {
	if out, err := exec.CommandContext(ctx, program, strings.Fields("--wait "+args)...).CombinedOutput(); err != nil {
		return fmt.Errorf("update the firewall: %w: %s; run `%s %s` as root, and re-run", err, bytes.TrimSpace(out), program, args)
	}
	return nil
}
