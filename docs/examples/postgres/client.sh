#!/bin/sh
# client.sh ROOT DIRECTORY CONNECTION_STRING DNS_SERVER: runs client.py in the root file system of the PostgreSQL test image, on a sandbox
# host. DIRECTORY has the certificates of the user app, and receives client.jsonl.
set -eu
cp "$(dirname "$0")/client.py" "$2"
printf 'nameserver %s\nsearch cluster.local\noptions ndots:5\n' "$4" > "$2/resolv.conf"
# shellcheck disable=SC2016 # the inner shell expands them
exec unshare --mount sh -ec '
  mount --bind "$2" "$1/mnt"
  mount --bind "$2/resolv.conf" "$1/etc/resolv.conf"
  mount --rbind /dev "$1/dev"
  export PGUSER=app PGSSLROOTCERT=/mnt/ca.crt PGSSLCERT=/mnt/client.app.crt PGSSLKEY=/mnt/client.app.key
  exec chroot "$1" /usr/bin/python3 -B /mnt/client.py "$3" /mnt/client.jsonl' client "$@"
