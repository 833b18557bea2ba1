package view

import (
	"io"
	"os"
	"strings"
	"sync"

	"golang.org/x/term"
)

// Screen wraps standard error. While a live display is active, everything written appears above it.
type Screen struct {
	mu         sync.Mutex
	file       *os.File
	printAbove func(line string) // set while a display is active
}

// NewScreen wraps a terminal or a file.
func NewScreen(file *os.File) *Screen { return &Screen{file: file} }

var _ io.Writer = (*Screen)(nil)

// Write writes text, which must consist of whole lines.
func (s *Screen) Write(text []byte) (int, error) {
	s.mu.Lock()
	printAbove := s.printAbove
	s.mu.Unlock()
	if printAbove == nil {
		return s.file.Write(text)
	}
	printAbove(strings.TrimSuffix(string(text), "\n"))
	return len(text), nil
}

// redirectOutput sends all later writes to printAbove, or to the file again if it is nil.
func (s *Screen) redirectOutput(printAbove func(string)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.printAbove = printAbove
}

// terminalWidth returns 0 if the width is unknown.
func (s *Screen) terminalWidth() int {
	width, _, err := term.GetSize(int(s.file.Fd()))
	if err != nil {
		return 0
	}
	return width
}
