package kube

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// secretMasker replaces Secret values with an HMAC. The key is random per process, so equal values compare equal within a run, but a leaked
// digest cannot be brute-forced.
type secretMasker struct{ key []byte }

func newSecretMasker(random io.Reader) (secretMasker, error) {
	key := make([]byte, sha256.Size)
	if _, err := io.ReadFull(random, key); err != nil {
		return secretMasker{}, fmt.Errorf("cannot generate the key for masking Secret values: %w", err)
	}
	return secretMasker{key: key}, nil
}

// digest returns "sha256:" and twelve hexadecimal digits.
func (m secretMasker) digest(secret []byte) string {
	const bytesShown = 6
	mac := hmac.New(sha256.New, m.key)
	mac.Write(secret)
	return "sha256:" + hex.EncodeToString(mac.Sum(nil)[:bytesShown])
}

// maskSecretValues returns other kinds unchanged. Like the API server, it merges stringData into data, so that both forms compare equal.
func (m secretMasker) maskSecretValues(object *unstructured.Unstructured) map[string]any {
	if !isSecret(object) {
		return object.Object
	}
	out := object.DeepCopy()
	data := map[string]any{}
	for key, v := range secretDataField(out, "data") {
		data[key] = m.digest(decodeBase64OrRaw(v))
	}
	for key, v := range secretDataField(out, "stringData") {
		data[key] = m.digest([]byte(fmt.Sprint(v)))
	}
	delete(out.Object, "stringData")
	if len(data) > 0 {
		out.Object["data"] = data
	}
	annotations := out.GetAnnotations()
	if last, ok := annotations[corev1.LastAppliedConfigAnnotation]; ok {
		annotations[corev1.LastAppliedConfigAnnotation] = m.digest([]byte(last)) // kubectl stores the values here too
		out.SetAnnotations(annotations)
	}
	return out.Object
}

func isSecret(object *unstructured.Unstructured) bool {
	return object.GetKind() == "Secret" && object.GetAPIVersion() == "v1"
}

func secretDataField(object *unstructured.Unstructured, field string) map[string]any {
	data, _ := object.Object[field].(map[string]any)
	return data
}

func decodeBase64OrRaw(v any) []byte {
	text := fmt.Sprint(v)
	if raw, err := base64.StdEncoding.DecodeString(text); err == nil {
		return raw
	}
	return []byte(text)
}

// redactedError is an error whose message has a Secret's values removed.
type redactedError struct {
	text string
	err  error
}

func (e *redactedError) Error() string { return e.text }
func (e *redactedError) Unwrap() error { return e.err }

// redactSecretValues removes a Secret's values from an API error, which may quote invalid ones.
func redactSecretValues(object *unstructured.Unstructured, err error) error {
	if err == nil || !isSecret(object) {
		return err
	}
	var secrets []string
	for _, field := range []string{"data", "stringData"} {
		for _, leaf := range scalarValues(object.Object[field]) {
			secrets = append(secrets, leaf, string(decodeBase64OrRaw(leaf)))
		}
	}
	// Longest first: a value may contain another.
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) })
	text := err.Error()
	for _, secret := range secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "(redacted)")
		}
	}
	return &redactedError{text: text, err: err}
}

// scalarValues returns all scalars in v as text, because a malformed Secret value may be nested.
func scalarValues(v any) []string {
	var found []string
	switch v := v.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			found = append(found, scalarValues(v[key])...)
		}
	case []any:
		for _, item := range v {
			found = append(found, scalarValues(item)...)
		}
	default:
		found = append(found, fmt.Sprint(v))
	}
	return found
}
