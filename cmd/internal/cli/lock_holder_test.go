package cli

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/spf13/viper"
)

// For example, a run started by scale must not be reported as an apply.
func TestLockHolderIncludesCommandName(t *testing.T) {
	for _, want := range []string{"quorate apply", "quorate scale", "quorate release", "quorate adopt"} {
		t.Run(want, func(t *testing.T) {
			p := &process{
				in: strings.NewReader(""), out: &bytes.Buffer{}, err: &bytes.Buffer{}, env: func(string) string { return "" },
				now: func() time.Time { return time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC) },
			}
			a := &app{process: p, settings: viper.New()}
			cmd, _, err := a.rootCommand().Find(strings.Fields(want)[1:])
			if err != nil {
				t.Fatal(err)
			}
			if err := a.loadSettings(cmd); err != nil {
				t.Fatal(err)
			}
			if got := a.session.Command; got != want {
				t.Errorf("lock holder: %q", got)
			}
		})
	}
}
