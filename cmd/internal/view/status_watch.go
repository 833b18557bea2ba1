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

// StatusWatcher prints successive statuses. On a terminal it redraws in place. Elsewhere it prints a new block or JSON line after each
// change, ignoring the time and size changes below one percent.
type StatusWatcher struct {
	out     io.Writer
	style   Style
	json    bool
	program *tea.Program
	running sync.WaitGroup
	last    string
}

// NewStatusWatcher returns a watcher, which the caller must close. screen is the terminal to draw on, or nil.
func NewStatusWatcher(out io.Writer, screen *Screen, style Style, asJSON bool) *StatusWatcher {
	w := &StatusWatcher{out: out, style: style, json: asJSON}
	if screen != nil && !asJSON {
		w.program = tea.NewProgram(statusWatchModel{style: style, height: defaultTerminalHeight},
			tea.WithInput(nil), tea.WithOutput(screen.file), tea.WithoutSignalHandler())
		w.running.Go(func() { _, _ = w.program.Run() })
	}
	return w
}

// ShowStatus shows the latest status. It fails if the output is closed.
func (w *StatusWatcher) ShowStatus(s *Status) error {
	if w.program != nil {
		w.program.Send(s)
		return nil
	}
	normalised := *s
	normalised.omitTimeDependent, normalised.DiskUsage = true, s.DiskUsage.PeakPercentagesOnly()
	normalised.LastBackup, normalised.Leadership = s.LastBackup.withoutAge(), s.Leadership.withoutLag()
	normalised.Archive, normalised.Warnings = s.Archive.withoutSizes(), withoutMessages(s.Warnings)
	normalised.Followers = withoutDelays(s.Followers)
	text, err := w.renderForComparison(&normalised)
	if err != nil || text == w.last {
		return err
	}
	w.last = text
	if w.json {
		s.evaluateCondition()
		return json.NewEncoder(w.out).Encode(s)
	}
	fmt.Fprintf(w.out, "── %s\n", s.Time.Format(time.RFC3339))
	s.WriteText(w.out, w.style)
	_, err = fmt.Fprintln(w.out)
	return err
}

// renderForComparison omits the timestamp.
func (w *StatusWatcher) renderForComparison(s *Status) (string, error) {
	var text bytes.Buffer
	if !w.json {
		s.WriteText(&text, w.style)
		return text.String(), nil
	}
	s.evaluateCondition()
	timeless := *s
	timeless.Time = time.Time{}
	err := json.NewEncoder(&text).Encode(timeless)
	return text.String(), err
}

// Close releases the terminal, and leaves the last status on it.
func (w *StatusWatcher) Close() {
	if w.program == nil {
		return
	}
	w.program.Send(quitMessage{})
	w.running.Wait()
	w.program = nil
}

type statusWatchModel struct {
	style    Style
	height   int
	status   *Status
	quitting bool
}

var _ tea.Model = statusWatchModel{}

// Init does nothing.
func (m statusWatchModel) Init() tea.Cmd { return nil }

// Update processes a message.
func (m statusWatchModel) Update(message tea.Msg) (tea.Model, tea.Cmd) {
	switch message := message.(type) {
	case tea.WindowSizeMsg:
		m.style.Width, m.height = message.Width, message.Height
	case *Status:
		m.status = message
	case quitMessage:
		m.quitting = true
		return m, tea.Quit
	}
	return m, nil
}

// View returns the page, truncated to the terminal's height.
func (m statusWatchModel) View() tea.View { return newSanitizedView(m.renderPage()) }

func (m statusWatchModel) renderPage() string {
	if m.status == nil {
		return "Reading cluster state..."
	}
	var text strings.Builder
	m.status.WriteText(&text, m.style)
	fmt.Fprintf(&text, "\n%s\n", m.style.colourise(ansiFaint, "Updated at "+m.status.Time.Format(time.TimeOnly)+" UTC. Press Ctrl-C to "+
		"exit."))
	lines := strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n")
	if limit := max(m.height-1, 2); len(lines) > limit && !m.quitting {
		more := m.style.colourise(ansiFaint, fmt.Sprintf("%d more lines; enlarge the terminal to see them", len(lines)-limit+1))
		lines = append(lines[:limit-1], more)
	}
	return strings.Join(lines, "\n")
}
