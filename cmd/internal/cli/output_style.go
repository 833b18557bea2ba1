package cli

import (
	"log/slog"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/view"
)

func (a *app) stdoutStyle() view.Style { return a.detectStyle(a.outTerminal) }

func (a *app) stderrStyle() view.Style { return a.detectStyle(a.errScreen != nil) }

// detectStyle selects the colour, width and character set. Colour is used only on a terminal, and respects https://no-color.org.
func (a *app) detectStyle(terminal bool) view.Style {
	if !terminal {
		return view.Style{ShowAll: a.showsAll, SuggestionsIfWrapped: a.suggestions}
	}
	plain := a.settings.GetBool("no-color") || a.env("NO_COLOR") != "" || a.isDumbTerminal()
	style := view.Style{Colour: !plain, ASCII: !a.isUTF8Locale(), Suggestions: a.suggestions, ShowAll: a.showsAll}
	if a.termWidth != nil {
		style.Width = a.termWidth()
	}
	return style
}

// newLogHandler returns a handler that prints log entries to standard error as plain notes. It uses key=value format for log levels below
// warn, with JSON output, and for the long-running commands, whose logs are collected.
func (a *app) newLogHandler(cmd *cobra.Command, level slog.Level) slog.Handler {
	isServer := slices.Contains([]string{"quorate dns serve", "quorate dns sync", "quorate monitor"}, cmd.CommandPath())
	if isServer || a.wantsJSON() || level < slog.LevelWarn {
		return slog.NewTextHandler(a.err, &slog.HandlerOptions{Level: level})
	}
	return view.NewCompactLogHandler(a.err, a.stderrStyle(), level)
}

// isDumbTerminal reports whether the terminal cannot move its cursor (terminfo(5)).
func (a *app) isDumbTerminal() bool { return a.env("TERM") == "dumb" }

// isUTF8Locale checks LC_ALL, LC_CTYPE and LANG, in that order (POSIX, "Internationalization Variables"). If none is set, it assumes UTF-8.
func (a *app) isUTF8Locale() bool {
	for _, name := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if value := a.env(name); value != "" {
			value = strings.ToLower(value)
			return strings.Contains(value, "utf-8") || strings.Contains(value, "utf8")
		}
	}
	return true
}

// progressScreen returns the terminal for a run's live progress display, or nil if there is no suitable one.
func (a *app) progressScreen() *view.Screen {
	if a.wantsJSON() || a.isDumbTerminal() {
		return nil
	}
	return a.errScreen
}
