#!/bin/sh
# boot.sh ROOT: boots systemd in a Debian root. Call it as process 1 of new mount, PID, IPC, UTS and cgroup namespaces.
# The kernel's settings are read-only and the real devices are hidden, so the boot changes nothing outside.
set -eu
mount --bind "$1" "$1"
cd "$1"
mount -t proc proc proc
mount -o bind,ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
mkdir dev/pts && mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts && ln -s pts/ptmx dev/ptmx
for device in null zero full random urandom; do cp -a "/dev/$device" dev/; done
mkdir -p .old
pivot_root . .old
umount --lazy /.old
exec setpriv --bounding-set -sys_module,-sys_time,-sys_rawio,-net_admin env -i container=test /lib/systemd/systemd
