// Command pictures converts the output of `tmux capture-pane -p -e` on standard input to an SVG image on standard output.
// docs/terminal/capture.sh uses it for the documentation's screenshots. Start with renderSVG.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"os"
)

func main() {
	command := flag.String("command", "", "command to show in the first line of the image")
	flag.Parse()
	if err := convertCaptureToSVG(os.Stdout, os.Stdin, *command); err != nil {
		log.Fatal(err)
	}
}

func convertCaptureToSVG(out io.Writer, in io.Reader, command string) error {
	text, err := io.ReadAll(in)
	if err != nil {
		return fmt.Errorf("read the terminal capture: %w", err)
	}
	_, err = io.WriteString(out, renderSVG(command, string(text)))
	return err
}
