package serve

import (
	"net"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// Only Linux sends in batches. This runs the code of the other systems everywhere.
func TestUnbatchedRepliesReachIPv4ClientsOfWildcardSocket(t *testing.T) {
	t.Parallel()
	server, err := net.ListenUDP("udp", nil)
	assert.NilError(t, err)
	defer func() { _ = server.Close() }()
	client, err := net.ListenPacket("udp4", "127.0.0.1:0")
	assert.NilError(t, err)
	defer func() { _ = client.Close() }()

	listener, replies := newUDPListener(responder{}, nil, nil, time.Now, server), []string{"one", "two"}
	for i, reply := range replies {
		listener.out[i].Buffers[0], listener.out[i].Addr = []byte(reply), client.LocalAddr()
	}
	listener.sendUnbatched(len(replies))
	assert.NilError(t, client.SetDeadline(time.Now().Add(time.Minute)))
	received := map[string]bool{}
	for range replies {
		buffer := make([]byte, maxUDPSize)
		n, _, err := client.ReadFrom(buffer)
		assert.NilError(t, err)
		received[string(buffer[:n])] = true
	}
	assert.DeepEqual(t, received, map[string]bool{"one": true, "two": true})
}
