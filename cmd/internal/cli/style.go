package cli

import (
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/view"
)

func (a *app) style() view.Style { return a.styleOf(a.outTerminal) }

func (a *app) narrationStyle() view.Style { return a.styleOf(a.screen != nil) }

// styleOf selects the colour, width and character set. Colour is used only on a terminal, and respects https://no-color.org.
func (a *app) styleOf(terminal bool) view.Style {
	if !terminal {
		return view.Style{}
	}
	plain := a.settings.GetBool("no-color") || a.env("NO_COLOR") != "" || a.dumb()
	style := view.Style{Colour: !plain, ASCII: !a.unicode()}
	if a.columns != nil {
		style.Width = a.columns()
	}
	return style
}

// logHandler returns a handler that prints log entries to standard error as plain notes. It uses key=value format for log levels below
// warn, with JSON output, and for the long-running DNS commands, whose logs are collected.
func (a *app) logHandler(cmd *cobra.Command, level slog.Level) slog.Handler {
	serves := cmd.CommandPath() == "quorate dns serve" || cmd.CommandPath() == "quorate dns sync"
	if serves || a.json() || level < slog.LevelWarn {
		return slog.NewTextHandler(a.err, &slog.HandlerOptions{Level: level})
	}
	return view.NewNotes(a.err, a.narrationStyle(), level)
}

// dumb reports whether the terminal cannot move its cursor (terminfo(5)).
func (a *app) dumb() bool { return a.env("TERM") == "dumb" }

// unicode checks LC_ALL, LC_CTYPE and LANG, in that order (POSIX, "Internationalization Variables"). If none is set, it assumes UTF-8.
func (a *app) unicode() bool {
	for _, name := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if value := a.env(name); value != "" {
			value = strings.ToLower(value)
			return strings.Contains(value, "utf-8") || strings.Contains(value, "utf8")
		}
	}
	return true
}

// display returns the terminal for a run's live progress display, or nil if there is no suitable one.
func (a *app) display() *view.Screen {
	if a.json() || a.dumb() {
		return nil
	}
	return a.screen
}
