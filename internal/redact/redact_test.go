package redact

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func TestURLPasswords(t *testing.T) {
	t.Parallel()
	for _, template := range []string{
		`proxy "ftp://user:PASSWORD@proxy:3128" is invalid`, "redis://:PASSWORD@cache", "https://me@example.com:PASSWORD@host/repo",
		"a://u:PASSWORD@one,b://u:PASSWORD@two", "postgresql://db:5432/bank?user=u&password=PASSWORD&sslmode=require",
	} {
		for _, password := range []string{"secret", "12345", "p@ss", "a/b#c?d", "%zz", "a:b", "pa$$", "12/ab", "a@b/c"} {
			got := URLPasswords(strings.ReplaceAll(template, "PASSWORD", password))
			assert.Equal(t, got, strings.ReplaceAll(template, "PASSWORD", Mask))
		}
	}
	for _, text := range []string{
		"oci://registry.example.com:5000/db@sha256:00", "https://[::1]:6443/a@b", "ssh://git@example.com:22/repo",
		`{"url":"https://host:6443","by":"me@example.com"}`, "postgresql://u:$(PASSWORD)@db", "db:v1@sha256:00",
	} {
		assert.Equal(t, URLPasswords(text), text)
	}
}
