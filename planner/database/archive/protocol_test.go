package archive

import (
	"encoding/json"
	"os"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

type exchange struct{ Request, Response json.RawMessage }

// The unit tests of the profile's scripts (.ci/test-python) send the same requests, and expect the same responses.
func TestProtocolFixture(t *testing.T) {
	t.Parallel()
	var fixture struct {
		Configuration json.RawMessage
		Generation    string
		Codes         []string
		Reports, Jobs []exchange
	}
	data, err := os.ReadFile("testdata/protocol.json")
	assert.NilError(t, err)
	assert.NilError(t, json.Unmarshal(data, &fixture))
	assert.Assert(t, len(fixture.Codes) > 0 && len(fixture.Reports) > 0 && len(fixture.Jobs) > 0)

	assert.Check(t, IsGenerationName(fixture.Generation))
	for _, code := range fixture.Codes {
		assert.Check(t, Hint(code) != "", code)
	}
	for _, e := range fixture.Reports {
		checkRequest(t, e.Request, fixture.Configuration)
		report, err := ParseReport(regions.ReplicaID{}, string(e.Response))
		assert.NilError(t, err)
		checkResponse(t, report, e.Response)
	}
	for _, e := range fixture.Jobs {
		checkRequest(t, e.Request, fixture.Configuration)
		job, err := ParseJob(string(e.Response))
		assert.NilError(t, err)
		checkResponse(t, job, e.Response)
	}
}

func decodeObject(t *testing.T, data []byte) (object map[string]any) {
	t.Helper()
	assert.NilError(t, json.Unmarshal(data, &object))
	return object
}

// checkRequest fails unless Hook sends exactly this request and configuration.
func checkRequest(t *testing.T, text, configuration []byte) {
	t.Helper()
	var request Request
	var desired struct{ Archive *regions.Archive }
	assert.NilError(t, json.Unmarshal(text, &request))
	assert.NilError(t, json.Unmarshal(configuration, &desired))
	topology := &regions.Topology{Spec: regions.Spec{Archive: desired.Archive}}
	hook := request.Hook(&profiles.Archive{Run: profiles.Hook{Argv: []string{"{request}"}}}, topology)

	want := decodeObject(t, text)
	want["format_version"], want["configuration"] = FormatVersion, decodeObject(t, configuration)
	assert.DeepEqual(t, decodeObject(t, []byte(hook.Argv[0])), want)
}

// checkResponse fails if parsing has lost a value.
func checkResponse(t *testing.T, parsed any, text []byte) {
	t.Helper()
	encoded, err := json.Marshal(parsed)
	assert.NilError(t, err)
	assert.DeepEqual(t, significantValues(decodeObject(t, encoded)), significantValues(decodeObject(t, text)))
}

// significantValues removes empty values, which either side may omit, and the keys that only the scripts read.
func significantValues(object map[string]any) map[string]any {
	out := map[string]any{}
	for key, value := range object {
		if nested, ok := value.(map[string]any); ok {
			value = significantValues(nested)
		}
		text, _ := json.Marshal(value) // a decoded value always encodes
		switch string(text) {
		case "null", "false", "0", `""`, "[]", "{}":
		default:
			if key != "target_timeline" && key != "prefer" {
				out[key] = value
			}
		}
	}
	return out
}
