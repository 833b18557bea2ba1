package cli

import (
	"fmt"
	"testing"

	"quorate.dev/quorate/cmd/internal/dnsservers"
)

func TestOnlyRoutableListenAddressIsPublished(t *testing.T) {
	t.Parallel()
	for listen, want := range map[string]string{
		"10.0.0.53:53": "[10.0.0.53]", "[2001:db8::53]:53": "[2001:db8::53]",
		"0.0.0.0:53": "[]", "[::]:53": "[]", "127.0.0.1:5300": "[]", "[::1]:53": "[]", "localhost:53": "[]", "[fe80::1%eth0]:53": "[]",
		"": "[]",
	} {
		if got := fmt.Sprint(dnsservers.AdvertisedAddresses(listen)); got != want {
			t.Errorf("%q: %s, want %s", listen, got, want)
		}
	}
}
