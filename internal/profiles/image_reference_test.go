package profiles

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func TestShortImages(t *testing.T) {
	t.Parallel()
	one, two := strings.Repeat("1", 64), strings.Repeat("2", 64)
	for _, c := range [][4]string{
		{"localhost:5000/db:17.11", "localhost:5000/db:17.12@sha256:" + one, "17.11", "17.12"},
		{"db@sha256:" + one, "db:17", one, "17"},
		{"db:17@sha256:" + one, "db:17@sha256:" + two, "db:17@sha256:" + one, "db:17@sha256:" + two},
		{"db:17", "mirror/db:18", "db:17", "mirror/db:18"},
		{"localhost:5000/db", "not an image:1", "localhost:5000/db", "not an image:1"},
	} {
		a, b := ShortImages(c[0], c[1])
		assert.Equal(t, [2]string{a, b}, [2]string(c[2:]))
	}
}
