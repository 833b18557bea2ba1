# shellcheck shell=bash
# Shared by the test scripts, which make runs because it sets GOFLAGS. Like everything that `make test` runs, this must work in bash 3.2.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
root=$PWD results=$PWD/bin/test-results sandbox=$PWD/bin/sandbox
dns_servers='named knotd pdns_server nsd unbound'
# Go 1.26's race detector crashes if two threads run the timers of one synctest bubble at once. It detects races with one thread too.
race_flags=(-race -cpu 1)
# QUORATE_KUBERNETES selects the version under test. By default, simulated nodes get the newest, and containers get conda-forge's.
kubernetes_flag=--kubernetes=${QUORATE_KUBERNETES:-}
mkdir -p bin

# The race detector needs cgo. gotestsum does not, so it is built once, without it.
gotestsum() {
  local cgo=0
  [[ " $* " != *' -race '* ]] || cgo=1
  go run -modfile="$root/.tools/test/go.mod" -exec "env CGO_ENABLED=$cgo" gotest.tools/gotestsum "$@"
}

# go_test 'STAGE[ all]' ARGUMENT... runs `go test`, and records its counts. With "all", a skipped test fails the stage, because it indicates
# a missing dependency. bin/test-logs has every test's output and duration.
go_test() {
  local stage=$1 name=${1% all} hide=skipped
  [[ $stage == "$name" ]] || hide=none
  shift
  gotestsum --format pkgname --format-hide-empty-pkg --hide-summary "$hide" --jsonfile "$root/bin/test-logs/${name//\//-}.json" \
    --post-run-command "'$root/.ci/record' '$results' $stage" -- "$@"
}

# record_skip REASON records tests that cannot run on this machine. In CI, it fails the script instead.
record_skip() {
  echo "skipped: $1" | tee -a "$results"
  [[ -z ${CI:-} ]] || exit 1
}

# skip_stage REASON is like record_skip, but always exits.
skip_stage() {
  record_skip "$1"
  exit
}

# cache_flag PROGRAM... prints the `go test` flag for tests that run external programs. They bypass the test cache, unless REUSE=1 and those
# programs are unchanged too.
cache_flag() {
  local digest
  if [[ -n ${REUSE:-} ]] && digest=$("$root/.ci/inputs" "$@"); then
    echo "-ldflags=-X quorate.dev/quorate.Inputs=$digest"
  else
    echo -count=1
  fi
}

# unit_packages prints the current module's packages with tests that need no sandbox.
unit_packages() {
  go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./... | grep -vE '/e2e(/containers)?$'
}

# export_tools [FLAG]... exports the paths of the programs of `sandbox build FLAG...`, and sets `tools` to their directory.
export_tools() {
  tools=$("$sandbox" build --print-path "$kubernetes_flag" "$@")
  export QUORATE_SANDBOX=$sandbox QUORATE_KUBECTL=$tools/kubectl QUORATE_KUSTOMIZE=$tools/kustomize
  [[ ! -e $tools/coredns ]] || export QUORATE_COREDNS=$tools/coredns
}

# read_stage GROUP/NAME sets `kind` and `selection` from a row of .ci/stages.txt. It sets the patterns `run` and `skip` so that a test runs
# only in the group's first row of its kind that matches.
read_stage() {
  local rows
  rows=$(grep "^${1%%/*}/" .ci/stages.txt)
  read -r _ kind selection _ < <(awk -v name="$1" '$1 == name' <<< "$rows") ||
    { echo ".ci/stages.txt has no row $1. Choose from:" $(awk '{ print $1 }' <<< "$rows") >&2; exit 2; }
  run="^Test($selection)"
  [[ $selection != . ]] || run=. # includes examples and the seeds of fuzz targets
  skip="^\$$(awk -v name="$1" -v kind="$kind" '$1 == name { found = 1 } !found && $2 == kind { printf "|^Test(%s)", $3 }' <<< "$rows")"
}

# remove_abandoned_sandboxes stops the sandboxes of test processes that were killed or timed out. They are named e2e-*-pPID.
remove_abandoned_sandboxes() {
  local dir
  [[ -x $sandbox ]] || return 0
  for dir in "${QUORATE_SANDBOX_DIR:-${QUORATE_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/quorate}/sandbox}"/e2e-*; do
    [[ $dir =~ /e2e-[^/]+-p([0-9]+)$ ]] || continue
    kill -0 "${BASH_REMATCH[1]}" 2> /dev/null || "$sandbox" down --name "${dir##*/}" || true
  done
}

# Some unit tests mostly wait for real timers, so oversubscribe a machine with one or two cores.
has_few_cores() { (($(getconf _NPROCESSORS_ONLN) <= 2)); }
unit_flags='-parallel 8 -timeout 30m'
! has_few_cores || unit_flags="-p 3 -cpu 2 $unit_flags"
