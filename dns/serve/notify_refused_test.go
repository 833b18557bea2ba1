package serve

import (
	"log/slog"
	"net"
	"strings"
	"testing"

	mdns "github.com/miekg/dns"
	"gotest.tools/v3/golden"
)

// A TSIG error needs a different fix from a refused source address, so the message must name it.
func TestRefusedNotifiesAreExplained(t *testing.T) {
	key := Key{Name: "transfer.", Secret: []byte("a secret of thirty-two octets ..")}
	keys, err := newKeyring([]Key{key})
	if err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	for _, fault := range []uint16{mdns.RcodeBadTime, mdns.RcodeBadKey, mdns.RcodeBadSig} {
		t.Run(mdns.RcodeToString[int(fault)], func(t *testing.T) {
			a := testAnswerer()
			a.keys = keys
			conn, err := net.ListenPacket("udp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }()
			go func() {
				wire := make([]byte, 4096)
				n, from, err := conn.ReadFrom(wire)
				if err != nil {
					return
				}
				query, _ := a.read(wire[:n])
				query.signed.fault = fault
				_, _ = conn.WriteTo(a.answerSlowly(nil, query, UDP), from)
			}()
			n := &notifier{
				server: new(Server), target: NotifyTarget{Address: conn.LocalAddr().String()}, key: keys["transfer."],
				log: slog.New(slog.DiscardHandler),
			}
			if err = n.send(t.Context(), a.zone.current.Load()); err == nil {
				t.Fatal("no error")
			}
			said.WriteString(strings.ReplaceAll(err.Error(), n.target.Address, "ADDRESS") + "\n")
		})
	}
	golden.Assert(t, said.String(), "errors-notify.golden")
}
