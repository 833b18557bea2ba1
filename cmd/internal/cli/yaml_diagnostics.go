package cli

import (
	"fmt"
	"io"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions/load"
)

// explainYAMLError adds the likely cause to the error for a drill or settings file, if that is its encoding, a Markdown code fence or an
// invisible character. For invalid YAML it returns the same diagnosis as for a topology. text is the result of texts.Decode.
func explainYAMLError(err error, text []byte) error {
	if syntax := load.CheckYAMLSyntax(text); syntax != nil {
		return fmt.Errorf("invalid YAML: %w", load.ExplainYAMLError(syntax, text))
	}
	if found, ok := load.DiagnoseText(text, 0); ok {
		return fmt.Errorf("%s: %w", found.Hint, err)
	}
	return err
}

// warnInvisibleCharacter reports an invisible character in a value of an accepted file. Such a value is only used later, for example as a
// path or a region, where the error would show a name that looks correct.
func warnInvisibleCharacter(w io.Writer, file string, text []byte) {
	if found, ok := load.DiagnoseText(text, 0); ok {
		fmt.Fprintf(w, "warning: %s: %s\n", texts.SafeValue(file), found.Hint)
	}
}
