package cli

import (
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/view"
)

// style returns the style for standard output.
func (a *app) style() view.Style { return a.styleOf(a.outTerminal) }

// narrationStyle returns the style for standard error.
func (a *app) narrationStyle() view.Style { return a.styleOf(a.screen != nil) }

// styleOf decides on colour (only for a terminal, and never if the user does not want it: https://no-color.org), on the width
// and on the character set.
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

// logHandler writes the log to standard error. People get it as notes between the other messages. It has key=value pairs with
// all details if more than warnings are asked for, if a program reads the output, and for servers, whose logs are collected.
func (a *app) logHandler(cmd *cobra.Command, level slog.Level) slog.Handler {
	serves := cmd.CommandPath() == "quorate dns serve" || cmd.CommandPath() == "quorate dns sync"
	if serves || a.json() || level < slog.LevelWarn {
		return slog.NewTextHandler(a.err, &slog.HandlerOptions{Level: level})
	}
	return view.NewNotes(a.err, a.narrationStyle(), level)
}

// dumb reports whether the terminal cannot move its cursor (terminfo(5)).
func (a *app) dumb() bool { return a.env("TERM") == "dumb" }

// unicode reports whether the locale's character set is UTF-8. Without any locale it assumes so (POSIX, "Internationalization
// Variables": LC_ALL over LC_CTYPE over LANG).
func (a *app) unicode() bool {
	for _, name := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if value := a.env(name); value != "" {
			value = strings.ToLower(value)
			return strings.Contains(value, "utf-8") || strings.Contains(value, "utf8")
		}
	}
	return true
}

// display returns the terminal for the live display of a run, or nil if there is none that can show it.
func (a *app) display() *view.Screen {
	if a.json() || a.dumb() {
		return nil
	}
	return a.screen
}
