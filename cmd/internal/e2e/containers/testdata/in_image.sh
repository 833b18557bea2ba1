#!/bin/sh
# in_image.sh ROOT DIRECTORY COMMAND...: runs a command as the user postgres in the root file system of the PostgreSQL test image, without a
# container runtime. The subdirectories of DIRECTORY replace /data, /tmp and /etc/quorate.
# shellcheck disable=SC2016 # the inner shell expands them
exec unshare --mount sh -ec '
  image=$1 directory=$2 root=$2/root; shift 2
  mount -t tmpfs layers "$root"; mkdir -p "$root/points/data" "$root/points/etc/quorate"
  mount -t overlay overlay -o "lowerdir=$root/points:$image" "$root"
  for path in data tmp etc/quorate; do mount --bind "$directory/$path" "$root/$path"; done
  mount --rbind /dev "$root/dev"; mount -t tmpfs shm "$root/dev/shm"
  exec env -i LANG=C.UTF-8 PGHOST=/tmp PATH=/usr/lib/postgresql/17/bin:/usr/bin /usr/sbin/chroot --userspec=999:999 "$root" "$@"' sh "$@"
