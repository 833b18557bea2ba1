package view

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	tea "charm.land/bubbletea/v2"
)

// Watching prints successive statuses. On a terminal it redraws in place. Elsewhere it prints a new block or JSON line after each change,
// ignoring the time and size changes below one percent.
type Watching struct {
	out     io.Writer
	style   Style
	json    bool
	program *tea.Program
	ended   sync.WaitGroup
	last    string
}

// NewWatching returns a watcher, which the caller must close. screen is the terminal to draw on, or nil.
func NewWatching(out io.Writer, screen *Screen, style Style, asJSON bool) *Watching {
	w := &Watching{out: out, style: style, json: asJSON}
	if screen != nil && !asJSON {
		w.program = tea.NewProgram(pageModel{style: style, height: defaultHeight},
			tea.WithInput(nil), tea.WithOutput(screen.file), tea.WithoutSignalHandler())
		w.ended.Go(func() { _, _ = w.program.Run() })
	}
	return w
}

// Show shows the latest status. It fails if the output is closed.
func (w *Watching) Show(s *Status) error {
	if w.program != nil {
		w.program.Send(s)
		return nil
	}
	calm := *s
	calm.still, calm.Fullness = true, s.Fullness.Roughly()
	text, err := w.render(&calm)
	if err != nil || text == w.last {
		return err
	}
	w.last = text
	if w.json {
		s.judge()
		return json.NewEncoder(w.out).Encode(s)
	}
	fmt.Fprintf(w.out, "── %s\n", s.Time.Format(time.RFC3339))
	s.Text(w.out, w.style)
	_, err = fmt.Fprintln(w.out)
	return err
}

// render omits the timestamp.
func (w *Watching) render(s *Status) (string, error) {
	var text bytes.Buffer
	if !w.json {
		s.Text(&text, w.style)
		return text.String(), nil
	}
	s.judge()
	timeless := *s
	timeless.Time = time.Time{}
	err := json.NewEncoder(&text).Encode(timeless)
	return text.String(), err
}

// Close releases the terminal, and leaves the last status on it.
func (w *Watching) Close() {
	if w.program == nil {
		return
	}
	w.program.Send(endMessage{})
	w.ended.Wait()
	w.program = nil
}

type pageModel struct {
	style  Style
	height int
	status *Status
	gone   bool
}

var _ tea.Model = pageModel{}

// Init does nothing.
func (m pageModel) Init() tea.Cmd { return nil }

// Update processes a message.
func (m pageModel) Update(message tea.Msg) (tea.Model, tea.Cmd) {
	switch message := message.(type) {
	case tea.WindowSizeMsg:
		m.style.Width, m.height = message.Width, message.Height
	case *Status:
		m.status = message
	case endMessage:
		m.gone = true
		return m, tea.Quit
	}
	return m, nil
}

// View returns the page, truncated to the terminal's height.
func (m pageModel) View() tea.View { return drawn(m.page()) }

func (m pageModel) page() string {
	if m.status == nil {
		return "Reading cluster state..."
	}
	var text strings.Builder
	m.status.Text(&text, m.style)
	fmt.Fprintf(&text, "\n%s\n", m.style.paint(faint, "Updated at "+m.status.Time.Format(time.TimeOnly)+" UTC. Press Ctrl-C to exit."))
	lines := strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n")
	if most := max(m.height-1, 2); len(lines) > most && !m.gone {
		more := m.style.paint(faint, fmt.Sprintf("%d more lines; enlarge the terminal to see them", len(lines)-most+1))
		lines = append(lines[:most-1], more)
	}
	return strings.Join(lines, "\n")
}
