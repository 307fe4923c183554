# Debian hosts with systemd, for the scenarios in this folder. Source it on a private machine, with the Debian root as $1.
# The root has the packages in /packages, and the same package with a higher version in /packages/next.
# Host N is named host-N and has the address 10.0.0.N. The machine itself has 10.0.0.254.
set -eEuo pipefail
root=$1
declare -A init

# Each service manager sees only its own cgroup.
mkdir /run/cgroup && mount -t cgroup2 cgroup2 /run/cgroup
cgroup=$(mktemp -d /run/cgroup/hearsay-test-XXXXXX)
ip link add lan up address 02:00:00:00:00:01 type bridge
ip address add 10.0.0.254/24 dev lan

clean_up() {
  if (($1 != 0)); then
    for n in "${!init[@]}"; do on "$n" journalctl -u hearsay -n 12 || true; done
    echo "failed in the lines $2: $3"
  fi >&2
  remove_cgroup "$cgroup"
}
trap 'failed_line="$LINENO ${BASH_LINENO[*]}" failed_command=$BASH_COMMAND' ERR
trap 'clean_up $? "${failed_line-}" "${failed_command-}"' EXIT

remove_cgroup() {
  echo 1 > "$1/cgroup.kill"
  await 'populated 0' cat "$1/cgroup.events"
  find "$1" -depth -type d -delete
}

# await PATTERN COMMAND...: repeats the command until its output matches.
await() {
  local output deadline=$((SECONDS + 120))
  until output=$("${@:2}" 2>&1 || true) && grep -Eq -- "$1" <<< "$output"; do
    ((SECONDS < deadline)) || { echo "no \"$1\" from ${*:2}: $output" >&2 && return 1; }
    sleep 0.05
  done
}

# on N COMMAND...: runs a command as root on a host, in /root.
on() {
  nsenter --target "${init[$1]}" --mount --net --pid --ipc --uts --cgroup \
    env -i -C /root PATH=/usr/local/bin:/usr/bin:/usr/sbin HOME=/root DEBIAN_FRONTEND=noninteractive "${@:2}"
}

# put N FILE: writes standard input to a file on a host.
put() { on "$1" tee "$2" > /dev/null; }

# boot N: boots a host. Its disk is created at the first boot.
boot() {
  local disk=/run/host-$1 machine
  if [[ ! -e $disk ]]; then
    mkdir -p "$disk"/{root,upper,work}
    mount -t overlay overlay -o "lowerdir=$root,upperdir=$disk/upper,workdir=$disk/work" "$disk/root"
    echo "host-$1" > "$disk/root/etc/hostname"
    ip netns add "host-$1"
    ip link add "to-$1" up master lan type veth peer name eth0 netns "host-$1"
    printf '%s\n' 'link set lo up' "address add 10.0.0.$1/24 dev eth0" | ip -n "host-$1" -batch -
  fi
  ip -n "host-$1" link set eth0 up
  mkdir "$cgroup/$1"
  (echo $BASHPID > "$cgroup/$1/cgroup.procs" && exec nsenter "--net=/run/netns/host-$1" \
    unshare --mount --pid --ipc --uts --cgroup --fork sh "${BASH_SOURCE[0]%/*}/boot.sh" "$disk/root") &
  machine=$!
  disown
  await systemd sh -c "cat /proc/\$(tr -d ' ' < /proc/$machine/task/$machine/children)/comm"
  init[$1]=$(tr -d ' ' < "/proc/$machine/task/$machine/children")
  await '^(running|degraded)' on "$1" systemctl is-system-running
}

# cut_power N: the host stops at once, and no longer answers packets.
cut_power() {
  ip -n "host-$1" link set eth0 down
  remove_cgroup "$cgroup/$1"
  unset "init[$1]"
}

# fragment PAGE TEXT: prints the one code block of a page that contains the text.
fragment() {
  awk -v RS='```[a-z ]*\n' -v text="$2" 'NR % 2 == 0 && index($0, text) { print; found++ } END { exit found != 1 }' \
    "${BASH_SOURCE[0]%/*}/../../../$1"
}

# block N PAGE TEXT: runs that block on a host as it is written, and stops at the first command that fails.
block() {
  local code
  code=$(fragment "$2" "$3")
  md5sum <<< "$code" >> /run/blocks
  on "$1" bash -eo pipefail -c "$code" >&2
}

# An application for TCP checks, outside the hosts.
start_application() {
  node -e 'net.createServer((socket) => socket.destroy()).listen(8080)' &
  application=$!
}

# listed N: the number of passing instances of "web" that a host's agent lists.
listed() {
  on "$1" curl -sf '127.0.0.1:8500/v1/health/service/web?passing' | { grep -o '"ServiceName":"web"' || true; } | wc -l
}
