package view

import "io"

// Verbatim returns a writer for text that is not quorate's own, such as the data of an object. It adds no flags to the commands in that
// text, but still escapes control characters.
func Verbatim(w io.Writer) io.Writer {
	if completing, ok := w.(interface{ Verbatim() io.Writer }); ok {
		return completing.Verbatim()
	}
	return w
}

// verbatim is Verbatim for text that is wrapped.
func (s Style) verbatim(w io.Writer) (Style, io.Writer) {
	s.Suggestions = nil
	return s, Verbatim(w)
}
