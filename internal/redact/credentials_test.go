package redact

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func TestIsCredential(t *testing.T) {
	t.Parallel()
	const kubeconfig = "apiVersion: v1\nkind: Config\nusers:\n- name: ci\n  user: {token: invented}\n"
	key := sha256.Sum256(nil)
	for _, text := range []string{
		kubeconfig, "users:\r\n- user:\r\n    token: invented\r\n", strings.ReplaceAll(kubeconfig, "\n", " "),
		strings.ReplaceAll(kubeconfig, "\n", `\n`), `{"users":[{"user":{"token":"invented"}}]}`, `"{\"kind\":\"Config\",\"users\":[]}"`,
		"\xff\xfe" + strings.Join(strings.Split(kubeconfig, ""), "\x00") + "\x00", "-----BEGIN EC PRIVATE KEY-----\nAAAA\n",
		`key "a" { algorithm hmac-sha256; secret "AAAA"; };`, "host=db user=app password=invented", "eyJhbGciOiJub25l.eyJzdWIiOiJhIn0.x",
		"ghp_" + strings.Repeat("a", 36), base64.StdEncoding.EncodeToString(key[:]),
	} {
		var zipped bytes.Buffer
		w := gzip.NewWriter(&zipped)
		_, _ = w.Write([]byte(text))
		assert.NilError(t, w.Close())
		encoded := base64.StdEncoding.EncodeToString([]byte(text))
		for _, value := range []string{
			strings.TrimPrefix(text, "\xff\xfe"), encoded, encoded[:16] + "\n" + encoded[16:] + "\n",
			base64.RawURLEncoding.EncodeToString([]byte(text)), base64.StdEncoding.EncodeToString([]byte(encoded)),
			base64.StdEncoding.EncodeToString(zipped.Bytes()),
		} {
			assert.Check(t, IsCredential(value) && MayBeCredential(value), "%q", value)
		}
	}
}

func TestPathsAndNamesAreNoCredentials(t *testing.T) {
	t.Parallel()
	for _, value := range []string{
		"", "topology.yaml", "/home/ana/.kube/config:/etc/kube/token-config", "/tmp/TestMissingKubeconfig2391857366/001/config",
		`C:\Users\Ana\secrets\config`, "/var/run/secrets/kubernetes/serviceaccount/token", "arn:aws:eks:us-east-1:123456789012:cluster/a",
		"gke_my-project_europe-west1_prod", "default/api-example-com:6443/kube:admin", "QUORATE_TRANSFER_KEY_2", "use1/bank-read=2",
		"example.com/db:1@sha256:" + strings.Repeat("0a", 32), strings.Repeat("a", 64), "My Documents/Production Cluster/config",
		"platform-prod-europe-west1-gke", "secret:tls", "ProductionEuropeWest1Primary",
	} {
		assert.Check(t, !MayBeCredential(value) && PasswordIn(value) == "", "%q", value)
		assert.Check(t, Hide("a "+value, value) == "a "+value)
	}
}

func TestHideRandomValuesAndPasswords(t *testing.T) {
	t.Parallel()
	for seed := range 50 {
		key := sha256.Sum256([]byte{byte(seed)})
		for _, value := range []string{hex.EncodeToString(key[:]), base64.RawURLEncoding.EncodeToString(key[:])} {
			assert.Check(t, !IsCredential(value), "%s can be a name", value)
			assert.Check(t, Hide("open "+value+": failed", value) == "open "+NotShown+": failed", value)
		}
	}
	assert.Equal(t, Hide("open /a/https:/ana:p@ss@host/b", "https://ana:p@ss@host/b"), "open /a/https:/ana:"+Mask+"@host/b")
	const accessKey = "wJalrXUtnFEMI/KMDENG/bPxRfiCYINVENTEDKEY"
	assert.Equal(t, Hide("open "+accessKey, accessKey), "open "+NotShown)
	assert.Equal(t, Hide(`parse "token: a\nb"`, "token: a\nb"), `parse "`+NotShown+`"`)
	assert.Equal(t, Hide("open https:/a/Zq8xW2mK7vB4nT9cL5rY3hD6", "https://a/Zq8xW2mK7vB4nT9cL5rY3hD6"), "open https:/a/"+Mask)
	assert.Equal(t, Hide("ana:pass@host", "ana:pass@host"), "ana:"+Mask+"@host")
}
