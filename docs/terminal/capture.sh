#!/usr/bin/env bash
# Regenerates the sample output in this directory and the images in docs/images from real runs on three sandbox control planes. It captures
# tmux terminals of 80 and 160 columns, piped output, and HTML reports in Chromium. Run it with `make pictures`.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
bin=$root/bin
images=$root/docs/images
work=$(mktemp -d)
terminals=0 terminal=quorate-capture-0 # one tmux server per terminal
export PATH=$bin:$PATH XDG_STATE_HOME=$work/state

finish() {
  tmux -L "$terminal" kill-server 2>/dev/null || true
  sandbox down --name capture >/dev/null
  rm -rf "$work"
}
trap finish EXIT

sandbox up --name capture \
  --cluster usw1=us-west1 \
  --cluster use1=us-east1:us-east1-b,us-east1-c,us-east1-d \
  --cluster euw1=europe-west1:europe-west1-b,europe-west1-c,europe-west1-d
cp "$root/docs/examples/bank/topology.yaml" "$work"
KUBECONFIG=$(sandbox kubeconfig --name capture)
export KUBECONFIG
cd "$work"

# terminal COLUMNS ROWS COMMAND starts a command in a terminal that stays open after the command exits.
terminal() {
  tmux -L "$terminal" kill-server 2>/dev/null || true
  terminal=quorate-capture-$((++terminals))
  rm -f "$work/exited"
  tmux -L "$terminal" -f /dev/null new-session -d -x "$1" -y "$2" "$3; touch $work/exited; sleep 600"
}
# capture_screen saves the terminal's screen with its colours, and prints it as plain text.
capture_screen() {
  tmux -L "$terminal" capture-pane -p -e | sed -e :a -e '/^[[:space:]]*$/{$d;N;ba' -e '}' >"$work/frame"
  sed -e 's/\x1b\[[0-9;]*m//g' -e 's/[[:space:]]*$//' "$work/frame"
}
# wait_for_text waits up to two minutes for a pattern to appear on the screen.
wait_for_text() {
  local deadline=$((SECONDS + 120))
  until capture_screen | grep -- "$1" >/dev/null; do
    ((SECONDS < deadline)) || { echo "the terminal does not show: $1" >&2; capture_screen >&2; exit 1; }
  done
}
wait_for_exit() {
  local deadline=$((SECONDS + 180))
  until [[ -e $work/exited ]]; do
    ((SECONDS < deadline)) || { echo "the command did not exit within three minutes" >&2; capture_screen >&2; exit 1; }
    sleep 0.1
  done
  capture_screen >/dev/null
}
# text FILE COMMAND writes the last captured screen as text; image renders it as SVG.
text() { { printf '$ %s\n' "$2"; sed -e 's/\x1b\[[0-9;]*m//g' -e 's/[[:space:]]*$//' "$work/frame"; } >"$here/$1"; }
image() { pictures -command "$2" <"$work/frame" >"$images/$1"; }
# piped FILE COMMAND... saves a command's piped output.
piped() { local file=$1; shift; { printf '$ %s\n' "$*"; "$@" 2>&1 | cat; } >"$here/$file"; }

piped apply-pipe.txt quorate apply --auto-approve

sed -i 's/v25.4.0/v25.4.1/' topology.yaml
piped plan-pipe.txt quorate plan
for columns in 80 160; do
  terminal $columns 140 'quorate plan'
  wait_for_exit; text "plan-$columns.txt" 'quorate plan'
done
terminal 110 140 'quorate plan'
wait_for_exit; image plan.svg 'quorate plan'

# An upgrade at 160 columns, captured in progress and after it finishes.
terminal 160 34 'quorate apply'
wait_for_text "Only 'yes'"
tmux -L "$terminal" send-keys yes Enter
wait_for_text '◌ bank\|2[0-9] of 34 steps done'
text apply-160.txt 'quorate apply'
wait_for_exit; text apply-160-end.txt 'quorate apply'

# A downgrade at 80 columns, then another upgrade at 110 columns for the image.
sed -i 's/v25.4.1/v25.4.0/' topology.yaml
terminal 80 34 'quorate apply'
wait_for_text "Only 'yes'"
tmux -L "$terminal" send-keys yes Enter
wait_for_text '◌ bank\|2[0-9] of 34 steps done'
text apply-80.txt 'quorate apply'
wait_for_exit; text apply-80-end.txt 'quorate apply'

sed -i 's/v25.4.0/v25.4.1/' topology.yaml
terminal 110 30 'quorate apply'
wait_for_text "Only 'yes'"
tmux -L "$terminal" send-keys yes Enter
wait_for_text '◌ bank\|2[0-9] of 34 steps done'
image apply.svg 'quorate apply'
tmux -L "$terminal" send-keys C-c
wait_for_exit

for columns in 80 160; do
  terminal $columns 60 'quorate status'
  wait_for_exit; text "status-$columns.txt" 'quorate status'
done
piped status-pipe.txt quorate status

# Resume the interrupted upgrade and run a region-loss drill, each with an HTML report.
quorate apply --auto-approve --report "$work/run.html"
quorate drill run region-loss --lose us-east1 --duration 20s --observe 5s --max-recovery-time 30s --auto-approve \
  --report "$work/drill.html"
for page in run drill; do
  chromium --headless --disable-gpu --disable-quic --no-first-run --disable-background-networking --disable-component-update --disable-sync \
    $( ((EUID)) || echo --no-sandbox) --user-data-dir="$work/profile" --hide-scrollbars --window-size=1000,1100 \
    --screenshot="$images/report-$page.png" "file://$work/$page.html"
done

# The error for an unreachable region.
sandbox stop euw1 --name capture >/dev/null
terminal 80 110 'quorate plan'
wait_for_exit; text "unreachable-80.txt" 'quorate plan'
