package view

import (
	"strings"
	"sync"
	"time"

	tea "charm.land/bubbletea/v2"

	"quorate.dev/quorate/planner/rollout"
)

// live is the status area below a run's progress lines. It is redrawn every second and on every event.
type live struct {
	program *tea.Program
	screen  *Screen
	ended   sync.WaitGroup
}

// startLive does not read the keyboard, so Ctrl-C remains a signal.
func startLive(screen *Screen, style Style, state *runState, now func() time.Time) *live {
	l := &live{screen: screen}
	l.program = tea.NewProgram(liveModel{style: style, state: state, now: now, height: defaultHeight},
		tea.WithInput(nil), tea.WithOutput(screen.file), tea.WithoutSignalHandler())
	l.ended.Go(func() {
		_, _ = l.program.Run() // a closed terminal ends the display, not the run
		screen.show(nil)
	})
	screen.show(l.print)
	return l
}

// print prints text above the display, in order. Program.Println would block forever once the program has exited.
func (l *live) print(text string) {
	style := Style{Width: l.screen.columns()}
	var broken strings.Builder
	for line := range strings.Lines(text) {
		style.text(&broken, strings.TrimRight(line, "\n"), narrationHang)
	}
	l.program.Send(tea.Println(strings.TrimSuffix(broken.String(), "\n"))())
}

// event updates the display and prints the event's line above it.
func (l *live) event(e rollout.Event, line string) {
	if line != "" {
		l.print(line)
	}
	l.program.Send(e)
}

// end removes the display and releases the terminal.
func (l *live) end() {
	l.screen.show(nil)
	l.program.Send(endMessage{})
	l.ended.Wait()
}

// defaultHeight is used until the terminal has reported its height.
const defaultHeight = 24

type (
	endMessage  struct{}
	tickMessage time.Time
)

type liveModel struct {
	style  Style
	state  *runState
	now    func() time.Time
	height int
	gone   bool
}

var _ tea.Model = liveModel{}

// Init starts the clock.
func (m liveModel) Init() tea.Cmd { return tick() }

func tick() tea.Cmd {
	return tea.Tick(time.Second, func(t time.Time) tea.Msg { return tickMessage(t) })
}

// Update processes a message.
func (m liveModel) Update(message tea.Msg) (tea.Model, tea.Cmd) {
	switch message := message.(type) {
	case tea.WindowSizeMsg:
		m.style.Width, m.height = message.Width, message.Height
	case rollout.Event:
		m.state.take(message)
	case tickMessage:
		return m, tick()
	case endMessage:
		m.gone = true
		return m, tea.Quit
	}
	return m, nil
}

// View returns the display as text.
func (m liveModel) View() tea.View {
	text := ""
	if !m.gone {
		text = m.state.picture(m.style, m.now(), m.height-1)
	}
	return drawn(text)
}
