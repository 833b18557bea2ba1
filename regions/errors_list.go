package regions

import (
	"fmt"
	"strings"
)

// FormatErrors formats a list of errors for users: a single error unchanged, several on indented lines below their count. It is
// meant for the ErrorFormat of a multierror.Error.
func FormatErrors(errs []error) string {
	if len(errs) == 1 {
		return errs[0].Error()
	}
	var text strings.Builder
	fmt.Fprintf(&text, "%d problems:", len(errs))
	for _, err := range errs {
		text.WriteString("\n  " + strings.ReplaceAll(err.Error(), "\n", "\n  "))
	}
	return text.String()
}
