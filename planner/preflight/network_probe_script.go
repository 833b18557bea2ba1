package preflight

// ReplicaProbeCommand returns the command that runs the queries inside a replica. The image needs bash, which opens TCP connections through
// /dev/tcp (Bash Reference Manual, "Redirections"). The queries run in parallel with a timeout per attempt, and the output has the format
// of ProbeResult.Line.
func ReplicaProbeCommand(queries []ProbeQuery) []string {
	argv := []string{"bash", "-c", replicaProbeScript, "quorate-preflight"}
	for _, q := range queries {
		argv = append(argv, q.Argument())
	}
	return argv
}

// replicaProbeScript reads the time from EPOCHREALTIME (bash 5), falling back to date, which forks a process. Removing the decimal
// separator yields microseconds. The connecting process measures the time itself, to exclude its own startup.
const replicaProbeScript = `
dial='now=${EPOCHREALTIME:-$(date +%s.%6N)}; before=${now/[.,]/}
exec 3<>"/dev/tcp/$0/$1" || exit 1
now=${EPOCHREALTIME:-$(date +%s.%6N)}; echo "$(( ${now/[.,]/} - before ))"'
answer() { printf '%s\t%s\t%s\t%s\n' "$kind" "$target" "$1" "${2//[$'\t\n']/ }"; }
ask() {
  kind=${1%%=*} target=${1#*=}
  if [ "$kind" = name ]; then
    if timeout 5 getent hosts "$target" >/dev/null; then answer ok 0; else answer failed "getent hosts does not find it"; fi
    return
  fi
  host=${target%:*} host=${host#[} host=${host%]} best=
  for _ in 1 2 3; do
    said=$(timeout 3 bash -c "$dial" "$host" "${target##*:}" 2>&1); code=$?
    if [ $code = 124 ]; then said="no answer within 3 s"; fi
    if [ $code = 0 ] && { [ -z "$best" ] || [ "$said" -lt "$best" ]; }; then best=$said; fi
  done
  if [ -n "$best" ]; then answer ok "$best"; else answer failed "${said##*: }"; fi
}
for question; do ask "$question" & done
wait
`
