package reach

import (
	"context"
	"net"
)

// Listen accepts and immediately closes connections on the ports, on all addresses, until ctx is done. Ports are opened in order, so
// reaching the last implies that all are open; listening is then called. An error names the port that failed.
func Listen(ctx context.Context, ports []int, listening func()) error {
	return listen(ctx, ports, listening, func(net.Conn) {})
}
