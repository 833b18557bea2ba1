package view

import (
	"strings"
	"sync"
	"time"

	tea "charm.land/bubbletea/v2"

	"quorate.dev/quorate/planner/rollout"
)

// liveDisplay is the status area below a run's progress lines. It is redrawn every second and on every event.
type liveDisplay struct {
	program *tea.Program
	screen  *Screen
	running sync.WaitGroup
}

// startLiveDisplay does not read the keyboard, so Ctrl-C remains a signal.
func startLiveDisplay(screen *Screen, style Style, state *runState, now func() time.Time) *liveDisplay {
	l := &liveDisplay{screen: screen}
	l.program = tea.NewProgram(liveDisplayModel{style: style, state: state, now: now, height: defaultTerminalHeight},
		tea.WithInput(nil), tea.WithOutput(screen.file), tea.WithoutSignalHandler())
	l.running.Go(func() {
		_, _ = l.program.Run() // a closed terminal ends the display, not the run
		screen.redirectOutput(nil)
	})
	screen.redirectOutput(l.printAbove)
	return l
}

// printAbove prints text above the display, in order. Program.Println would block forever once the program has exited.
func (l *liveDisplay) printAbove(text string) {
	style := Style{Width: l.screen.terminalWidth()}
	var wrapped strings.Builder
	for line := range strings.Lines(text) {
		style.writeWrapped(&wrapped, strings.TrimRight(line, "\n"), progressHangingIndent)
	}
	l.program.Send(tea.Println(strings.TrimSuffix(wrapped.String(), "\n"))())
}

// handleEvent updates the display and prints the event's line above it.
func (l *liveDisplay) handleEvent(e rollout.Event, line string) {
	if line != "" {
		l.printAbove(line)
	}
	l.program.Send(e)
}

// stop removes the display and releases the terminal.
func (l *liveDisplay) stop() {
	l.screen.redirectOutput(nil)
	l.program.Send(quitMessage{})
	l.running.Wait()
}

// defaultTerminalHeight is used until the terminal has reported its height.
const defaultTerminalHeight = 24

type (
	quitMessage struct{}
	tickMessage time.Time
)

type liveDisplayModel struct {
	style    Style
	state    *runState
	now      func() time.Time
	height   int
	quitting bool
}

var _ tea.Model = liveDisplayModel{}

// Init starts the clock.
func (m liveDisplayModel) Init() tea.Cmd { return scheduleTick() }

func scheduleTick() tea.Cmd {
	return tea.Tick(time.Second, func(t time.Time) tea.Msg { return tickMessage(t) })
}

// Update processes a message.
func (m liveDisplayModel) Update(message tea.Msg) (tea.Model, tea.Cmd) {
	switch message := message.(type) {
	case tea.WindowSizeMsg:
		m.style.Width, m.height = message.Width, message.Height
	case rollout.Event:
		m.state.applyEvent(message)
	case tickMessage:
		return m, scheduleTick()
	case quitMessage:
		m.quitting = true
		return m, tea.Quit
	}
	return m, nil
}

// View returns the display as text.
func (m liveDisplayModel) View() tea.View {
	text := ""
	if !m.quitting {
		text = m.state.renderFrame(m.style, m.now(), m.height-1)
	}
	return newSanitizedView(text)
}
