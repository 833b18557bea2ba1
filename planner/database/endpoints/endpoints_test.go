package endpoints

import (
	"errors"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

const (
	loaded   = "format 1\nconfiguration aa  -\ntrusted bb  -\n"
	routing  = loaded + "write bank-0.east\n"
	rejected = routing + "rejected-configuration cc  -\nreason [ALERT] unknown \x1b keyword\n"
)

func TestReadFormat1(t *testing.T) {
	t.Parallel()
	report, err := Read(rejected+"later key\n", nil)
	assert.NilError(t, err)
	assert.Equal(t, report, Report{
		Configuration: "aa", Trusted: "bb", Rejected: "cc", Reason: texts.SafeLine("[ALERT] unknown \x1b keyword"), Writes: "bank-0.east",
	})
	for _, invalid := range []string{"", "format 1\nwrite bank-0.east\n", routing + "format 2\n"} {
		_, err := Read(invalid, nil)
		assert.Assert(t, err != nil, invalid)
	}
}

func TestChecksumIsThatOfTheScript(t *testing.T) {
	t.Parallel()
	// printf 'a b\n\tc\n' | tr -d '[:space:]' | sha256sum
	assert.Equal(t, Checksum("a b\n\tc\n"), "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad")
}

func TestCheckJudgesTheWorstProxy(t *testing.T) {
	t.Parallel()
	const failing = "failing"
	query := func(pod string) (string, error) {
		if pod == failing {
			return "", errors.New("stream error")
		}
		return pod, nil
	}
	for _, c := range []struct {
		pods               []string
		queried, unqueried State
	}{
		{[]string{routing, routing}, Up, Unchecked},
		{[]string{routing}, Degraded, Degraded},
		{nil, Down, Down},
		{[]string{routing, loaded}, Down, Unchecked},
		{[]string{loaded, failing}, Down, Unchecked},
		{[]string{failing, loaded}, Down, Unchecked},
		{[]string{failing, rejected}, Unknown, Unchecked},
		{[]string{rejected, routing}, Degraded, Unchecked},
	} {
		proxies := regions.ProxiesState{Exists: true, Desired: 2, Ready: c.pods}
		health := Check(proxies, query)
		assert.Check(t, health.State == c.queried && (health.Problem == "") == (c.queried == Up), "%q: %+v", c.pods, health)
		assert.Equal(t, Check(proxies, nil).State, c.unqueried)
	}
}
