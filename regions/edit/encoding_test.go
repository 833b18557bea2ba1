package edit

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"gotest.tools/v3/assert"
)

func TestEditKeepsByteOrderMark(t *testing.T) {
	const line = "  regions: [{name: east, clusters: [{name: use1, context: \"zürich😀\", replicas: 3}]}]"
	const before = "# header\r\nkind: Topology\r\nspec:\r\n" + line + "\r\n"
	scaled := strings.NewReplacer("replicas: 3", "replicas: 12")
	for name, e := range map[string]encoding.Encoding{
		"UTF-8 with BOM": unicode.UTF8BOM,
		"UTF-16LE":       unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16BE":       unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		t.Run(name, func(t *testing.T) {
			data, err := e.NewEncoder().String(before)
			assert.NilError(t, err)
			changes := []Change{{Cluster: "use1", Before: 3, After: 12}}
			got, err := Apply([]byte(data), changes)
			assert.NilError(t, err)
			assert.Equal(t, string(got), "\ufeff"+scaled.Replace(before))
			assert.DeepEqual(t, Diff([]byte(data), got), []Line{{Number: 4, Before: line, After: scaled.Replace(line)}})
			if name != "UTF-8 with BOM" {
				_, err = Apply([]byte(data+"\n"), changes) // like `echo >> file`
				assert.Assert(t, err != nil)
			}
		})
	}
}
