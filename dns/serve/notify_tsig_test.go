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
func TestNotifyExplainsTSIGErrors(t *testing.T) {
	key := Key{Name: "transfer.", Secret: []byte("a secret of thirty-two octets ..")}
	keys, err := newTSIGKeyring([]Key{key})
	if err != nil {
		t.Fatal(err)
	}
	var logged strings.Builder
	for _, errorCode := range []uint16{mdns.RcodeBadTime, mdns.RcodeBadKey, mdns.RcodeBadSig} {
		t.Run(mdns.RcodeToString[int(errorCode)], func(t *testing.T) {
			a := newTestResponder()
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
				query, _ := a.parseQuery(wire[:n])
				query.signature.errorCode = errorCode
				_, _ = conn.WriteTo(a.appendSlowPathReply(nil, query, UDP), from)
			}()
			n := &secondaryNotifier{
				server: new(Server), target: NotifyTarget{Address: conn.LocalAddr().String()}, key: keys["transfer."],
				log: slog.New(slog.DiscardHandler),
			}
			if err = n.sendNotify(t.Context(), a.zone.current.Load()); err == nil {
				t.Fatal("no error")
			}
			logged.WriteString(strings.ReplaceAll(err.Error(), n.target.Address, "ADDRESS") + "\n")
		})
	}
	golden.Assert(t, logged.String(), "errors-notify.golden")
}
