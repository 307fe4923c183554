#!/bin/bash
# scenario.sh ROOT: the life of the Debian package on a host with systemd. ROOT is a Debian root with the packages in
# /packages. A second agent runs from the archive, in the same root but outside systemd, and so survives a power-off.
# Run it on a private machine with the addresses 10.0.0.1 and 10.0.0.2. It prints "passed STEP" and "figure NAME MS".
set -euo pipefail
root=$1
trap 'echo "line $LINENO failed: $BASH_COMMAND" >&2; host journalctl -u hearsay -n 20 >&2' ERR

# Only the service manager's own cgroup is visible to it.
mkdir /run/cgroup && mount -t cgroup2 cgroup2 /run/cgroup
cgroup=$(mktemp -d /run/cgroup/hearsay-test-XXXXXX)
trap 'echo 1 > "$cgroup/cgroup.kill"; await "populated 0" cat "$cgroup/cgroup.events"; find "$cgroup" -depth -type d -delete' EXIT

clean=(env -i PATH=/usr/local/bin:/usr/bin:/usr/sbin HOME=/root DEBIAN_FRONTEND=noninteractive)
host() { nsenter --target "$init" --mount --pid --ipc --uts --cgroup "${clean[@]}" "$@"; }
peer() { chroot "$root" "${clean[@]}" HEARSAY_HTTP_ADDR=127.0.0.1:9500 /opt/bin/hearsay "$@"; }
now() { date +%s%3N; }

# await PATTERN COMMAND...: repeats the command until its output matches.
await() {
  local output deadline=$((SECONDS + 90))
  until output=$("${@:2}" 2>&1 || true) && grep -Eq -- "$1" <<< "$output"; do
    ((SECONDS < deadline)) || { echo "no \"$1\" from ${*:2}: $output" >&2 && return 1; }
    sleep 0.05
  done
}

boot() {
  (echo $BASHPID > "$cgroup/cgroup.procs" &&
    exec unshare --mount --pid --ipc --uts --cgroup --fork --kill-child sh "${0%/*}/boot.sh" "$root") &
  machine=$!
  await . pgrep -P "$machine" -x systemd
  init=$(pgrep -P "$machine" -x systemd)
  await '^(running|degraded)' host systemctl is-system-running --wait
}

# The number of passing instances of "web" that the peer lists.
listed() { curl -sf '127.0.0.1:9500/v1/health/service/web?passing' | { grep -o '"ServiceName":"web"' || true; } | wc -l; }
files() { (cd "$root" && find etc usr var/lib -name '*hearsay*' | sort); }

boot
test "$(host sh -c 'command -v node nodejs npm || true')" = ''
before=$(files)

mkdir -p "$root/opt/bin"
mount -t proc proc "$root/proc"
chroot "$root" sh -c 'cd /packages && sha256sum --check --quiet *.sha256 && tar -xzf *.tar.gz -C /opt &&
  ln -s /opt/hearsay-*/bin/hearsay /opt/bin/'
(umask 077 && peer keys generate > "$root/root/key")
peer agent --name peer --bind 10.0.0.2:7946 --http 127.0.0.1:9500 --key-file /root/key --data-dir /root/data \
  > "$root/root/peer.log" 2>&1 &
await 'peer.*alive' peer members
await '<html' curl -sf 127.0.0.1:9500/ui/
echo 'passed the archive'

host sh -c 'apt-get install --yes /packages/hearsay_*.deb' >&2
host bash -c '. /usr/share/bash-completion/completions/hearsay && complete -p hearsay' >&2
test "$(host systemctl is-active hearsay || true)" = inactive
host hearsay validate /etc/hearsay >&2
host install -m 640 /root/key /etc/hearsay/key
cat >> "$root/etc/hearsay/hearsay.yaml" << 'YAML'
name: host
bind: 10.0.0.1:7946
keyFile: /etc/hearsay/key
join: [10.0.0.2]
service: { name: web, port: 8080, check: { tcp: '127.0.0.1:8080', interval: 1s, failures_before_critical: 3 } }
YAML
node -e 'net.createServer((socket) => socket.destroy()).listen(8080)' &
application=$!
host systemctl enable --now hearsay
test "$(host stat -c %U "/proc/$(host systemctl show -P MainPID hearsay)")" = hearsay
await 'peer.*alive' host hearsay members
await '^1$' listed
echo 'passed the installation'

for file in '' main.js main.css; do curl -sf -o /dev/null "127.0.0.1:8500/ui/$file"; done
echo 'passed the dashboard'

# The peer does not replicate this store, so only the disk can bring the key back.
host hearsay store set greeting hello --store local
host systemctl reload hearsay
await 'configuration reloaded' host journalctl -u hearsay

# dpkg treats a newer package in the same way as this one.
pid=$(host systemctl show -P MainPID hearsay)
while :; do listed; done > /run/answers &
watcher=$!
host sh -c 'apt-get install --yes --reinstall /packages/hearsay_*.deb' >&2
test "$(host systemctl show -P MainPID hearsay)" != "$pid"
await 'host.*alive' peer members
test "$(host hearsay store get greeting --store local)" = hello
kill "$watcher"
test "$(sort -u /run/answers)" = 1
grep -q 10.0.0.1:7946 "$root/etc/hearsay/hearsay.yaml"
echo 'passed the upgrade, with a durable store'

started=$(now)
host systemctl poweroff || true # the power-off may kill the command
await '^0$' listed
echo "figure power-off $(($(now) - started))"
wait "$machine" || true
kill "$application"
find "$cgroup" -mindepth 1 -depth -type d -delete
while :; do listed; done > /run/answers &
watcher=$!
boot
await 'host.*alive' peer members
await 'connect|refused' curl -sf 127.0.0.1:9500/v1/health/checks/web
kill "$watcher"
test "$(sort -u /run/answers)" = 0
echo 'passed the reboot'

host apt-get purge --yes hearsay >&2
await 'host.*left' peer members
test "$(files)" = "$before"
echo 'passed the purge'
