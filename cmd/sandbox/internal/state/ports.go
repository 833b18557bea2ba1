package state

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"net"
	"path/filepath"
	"strconv"
)

// The port range is above most well-known services. It is below the ephemeral ports of Linux and macOS, so that a stopped cluster's ports
// are still free when it restarts.
const (
	portRangeStart = 20000
	portRangeEnd   = 31999
)

// AssignPorts allocates ports that no other sandbox under p uses, running or stopped, generates the admin token, and saves spec. The
// ports of sandboxes elsewhere are avoided only while they are listening.
func (p Paths) AssignPorts(ctx context.Context, dir Dir, spec *Spec) error {
	unlock, err := AcquireFileLock(ctx, filepath.Join(p.LockDir(), "ports.lock"), "another sandbox to finish allocating ports")
	if err != nil {
		return err
	}
	defer unlock()
	taken, err := p.allocatedPorts()
	if err != nil {
		return err
	}
	wanted := []*int{&spec.AdminPort}
	for i := range spec.Clusters {
		wanted = append(wanted, spec.Clusters[i].Ports.portPointers()...)
	}
	if err := chooseFreePorts(wanted, taken, isPortFree); err != nil {
		return fmt.Errorf("choose ports for sandbox %s: %w", spec.Name, err)
	}
	token := make([]byte, 16)
	if _, err := rand.Read(token); err != nil {
		return fmt.Errorf("generate a token for sandbox %s: %w", spec.Name, err)
	}
	spec.AdminToken = hex.EncodeToString(token)
	return dir.SaveSpec(spec)
}

// allocatedPorts returns the ports of all sandboxes under p.
func (p Paths) allocatedPorts() (map[int]bool, error) {
	names, err := p.ListSandboxNames()
	if err != nil {
		return nil, err
	}
	taken := map[int]bool{}
	for _, name := range names {
		dir, err := p.SandboxDir(name)
		if err != nil {
			return nil, err
		}
		spec, err := dir.LoadSpec()
		if err != nil {
			continue // It is being created or removed, or is corrupt, so it cannot be started.
		}
		taken[spec.AdminPort] = true
		for i := range spec.Clusters {
			for _, port := range spec.Clusters[i].Ports.portPointers() {
				taken[*port] = true
			}
		}
	}
	return taken, nil
}

// chooseFreePorts fills wanted with free ports, scanning sequentially from a random offset.
func chooseFreePorts(wanted []*int, taken map[int]bool, isFree func(int) bool) error {
	const count = portRangeEnd - portRangeStart + 1
	start, err := rand.Int(rand.Reader, big.NewInt(count))
	if err != nil {
		return err
	}
	offset := int(start.Int64())
	for tried := 0; tried < count && len(wanted) > 0; tried++ {
		port := portRangeStart + (offset+tried)%count
		if taken[port] || !isFree(port) {
			continue
		}
		*wanted[0] = port
		wanted = wanted[1:]
	}
	if len(wanted) > 0 {
		return errors.New("too few free loopback ports between " + strconv.Itoa(portRangeStart) + " and " + strconv.Itoa(portRangeEnd))
	}
	return nil
}

func isPortFree(port int) bool {
	listener, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	if err != nil {
		return false
	}
	_ = listener.Close()
	return true
}
