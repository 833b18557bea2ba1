# shellcheck shell=bash
{{.Header}}
#
# run.sh         runs HAProxy, and reloads it when the kubelet has updated its configuration or its CA bundle
# run.sh status  prints what it has loaded, and where it sends writes
#
# It has no variable in braces, because Flux's postBuild would substitute it.
set -u
configuration=/etc/proxy/haproxy.cfg trusted=/etc/trusted/ca.crt state=/run/proxy
# Bash keeps a long here-string in a temporary file, and the root file system is read-only.
export TMPDIR=$state

master() {
  local socket line
  exec {socket}<> /dev/tcp/127.0.0.1/8405 || return
  printf '%s\n' "$1; quit" >&"$socket"
  while IFS= read -r -t 20 line <&"$socket"; do printf '%s\n' "$line"; done
  exec {socket}>&-
}

# Prints BACKEND/SERVER for each server that a worker considers up.
servers_up() {
  local backend server operational
  while read -r _ backend _ server _ operational _; do
    [[ $operational != 2 ]] || echo "$backend/$server"
  done <<< "$1"
}

checksum() { tr -d '[:space:]' < "$1" | sha256sum; }

if [[ $* == status ]]; then
  echo format 1
  cat $state/status || exit
  servers_up "$(master '@1 show servers state primary')" | sed 's|^primary/|write |'
  exit
fi

# HAProxy runs a copy of the last valid configuration, so that an invalid one cannot keep it from loading a new CA bundle.
reload() {
  local result rejected='' bundle
  cp $configuration $state/candidate
  bundle=$(checksum $trusted)
  if result=$(haproxy -c -f $state/candidate 2>&1); then
    mv -f $state/candidate $state/haproxy.cfg
  else
    echo "Keeping the previous configuration: $result"
    rejected="rejected-configuration $(checksum $state/candidate)"$'\n'"reason $(grep -m1 ALERT <<< "$result")"
    rm -f $state/candidate
  fi
  master '@1 show servers state' > $state/servers
  result=$(master reload)
  [[ $result == Success=1* ]] || { echo "Cannot reload, and trying again in ten seconds: $result"; return 1; }
  write_status "$bundle" "$rejected"
}

write_status() {
  printf 'configuration %s\ntrusted %s\n%s\n' "$(checksum $state/haproxy.cfg)" "$1" "$2" > $state/next
  mv $state/next $state/status
}

# A previous worker keeps its connections, but checks no servers. Close those that the current worker would have closed.
close_stale_connections() {
  local workers current pid session server
  workers=$(master 'show proc' | sed -n '/^# old workers/,/^# programs/s/^\([0-9][0-9]*\) .*/\1/p')
  current=$(master '@1 show servers state')
  [[ $current == *be_name* ]] || return 0
  current=$'\n'$(servers_up "$current")$'\n'
  for pid in $workers; do
    while read -r session server; do
      [[ -z $session || $current == *$'\n'$server$'\n'* ]] || master "@!$pid shutdown session $session" > /dev/null
    done <<< "$(master "@!$pid show sess" | sed -n 's|^\(0x[0-9a-f]*\): .* be=\([a-z]*\) srv=\([^< ]\+\) .*|\1 \2/\3|p')"
  done
  [[ $workers ]]
}

echo 1 > $state/servers
seen=$(< $configuration)$(< $trusted) has_old_workers='' stopping='' retry=0
cp -f $configuration $state/haproxy.cfg
write_status "$(checksum $trusted)" ''
haproxy -W -db -S 127.0.0.1:8405 -f $state/haproxy.cfg &
haproxy=$!
# The official image's stop signal is USR1. New connections arrive until the Service has dropped the pod.
trap '[[ $stopping ]] || stopping=$((SECONDS + 5))' TERM USR1
# Waiting for a pipe that stays empty starts no process.
[[ -p $state/idle ]] || mkfifo $state/idle
while kill -0 $haproxy 2> /dev/null; do
  read -r -t 1 <> $state/idle || (($? > 128)) || sleep 1
  if [[ $stopping ]]; then
    ((SECONDS < stopping)) || kill -USR1 $haproxy
  elif [[ $(< $configuration)$(< $trusted) != "$seen" ]] && ((SECONDS >= retry)); then
    seen=$(< $configuration)$(< $trusted) has_old_workers=1
    reload || seen='' retry=$((SECONDS + 10))
  fi
  [[ -z $has_old_workers ]] || close_stale_connections || has_old_workers=''
done
wait $haproxy
