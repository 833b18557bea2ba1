package kube

import (
	"encoding/json"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

const maxQuotedValueBytes = 80

// shortenedError is an error whose text omits long values.
type shortenedError struct{ error }

func (e shortenedError) Error() string { return elideLongValues(e.error.Error()) }

func (e shortenedError) Unwrap() error { return e.error }

// shortenValidationError shortens the text of a validation error, in which a quoted pod template would bury the reason.
func shortenValidationError(err error) error {
	if apierrors.IsInvalid(err) {
		return shortenedError{err}
	}
	return err
}

// elideLongValues replaces long quoted values in an API server message, such as a pod template before "field is immutable" (apimachinery,
// field.Error: <path>: <kind>: <value>: <detail>).
func elideLongValues(message string) string {
	const marker = " value: "
	var out strings.Builder
	for {
		before, rest, found := strings.Cut(message, marker)
		out.WriteString(before)
		if !found {
			return out.String()
		}
		decoder := json.NewDecoder(strings.NewReader(rest))
		var value json.RawMessage
		if err := decoder.Decode(&value); err == nil && len(value) > maxQuotedValueBytes {
			rest = "…" + rest[decoder.InputOffset():]
		}
		out.WriteString(marker)
		message = rest
	}
}
