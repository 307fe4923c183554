# The helpers of scenarios.sh. This runs as root on a private machine, in an empty folder.
set -eE
fail() { echo "$1" && for i in 0 1 2 3; do caller $i || true; done; } >> /run/log/failures
trap 'fail "failed: $BASH_COMMAND"' ERR
trap 'tail -n 25 /run/log/* >&3' EXIT
trap 'fail "timed out"; exit 1' TERM
exec 3>&2
mkdir /run/log /run/pids /run/etc
cp -a /etc/. /run/etc
mount --bind /run/etc /etc
rm -rf /etc/hearsay* /etc/consul.d /etc/resolv.conf
echo nameserver 127.0.0.1 > /etc/resolv.conf
mkdir /etc/hearsay /etc/consul.d

# The addresses that the pages give to the reader's host. The rest of 10.0.0.0/8 belongs to other hosts.
OWN='10.0.0.7 10.0.0.11 10.1.0.1'
ip link add lan up address 02:00:00:00:00:01 type bridge
for address in $OWN; do ip address add "$address/8" dev lan; done

# Runs a block of a page in this shell. The test replaces the arguments `PAGE ['TEXT IN THE BLOCK']` with a file.
block() { local file=$1 && shift && source "$file" > /run/log/output 2>&1; }

# Prints the code block of a page that contains this text, such as the configuration of another program.
fragment() { awk -v RS='```[a-z ]*\n' -v text="$2" 'NR % 2 == 0 && index($0, text)' "$PROJECT/$1" | grep .; }

# Requires that the last block has printed each of these patterns.
printed() { for pattern; do grep -Eq -- "$pattern" /run/log/output; done; }

# Repeats a command until its output matches a pattern.
await() { until "${@:2}" 2>&1 | tee /run/log/awaited | grep -E -- "$1" > /dev/null; do sleep 0.1; done; }

# Creates an executable shell script.
script() { printf '#!/bin/sh\n%s\n' "$2" > "$1" && chmod +x "$1"; }

# Runs a program on the host with this address, and creates that host if necessary.
on() {
  if [[ $1 != 10.* || " $OWN " == *" $1 "* ]]; then exec "${@:2}"; fi
  if [[ ! -e /run/netns/$1 ]]; then
    ip netns add "$1"
    ip link add "to$1" up master lan type veth peer name eth0 netns "$1"
    printf '%s\n' 'link set lo up' 'link set eth0 up' "address add $1/8 dev eth0" | ip -n "$1" -batch -
    mkdir -m 700 "/run/$1"
  fi
  HOME=/run/$1 XDG_RUNTIME_DIR=/run/$1 exec nsenter "--net=/run/netns/$1" "${@:2}"
}

# Runs a program that continues until it is stopped, as if in another terminal, on the host that it binds to.
# Returns once it has printed a pattern. Its output is in the file $log.
serve() {
  log=$(mktemp "/run/log/${2##*/}-XXX")
  [[ $* =~ (-bind|cluster.listen-address)[=\ ]([0-9.]+) ]] || true
  on "${BASH_REMATCH[2]}" "${@:2}" > "$log" 2>&1 &
  echo "${*:2}" > "/run/pids/$!"
  until grep -Eq -- "$1" "$log"; do
    kill -0 $!
    sleep 0.05
  done
}

# Kills the programs that were started with this text in their command.
crash() {
  for file in $(grep -l -- "$1" /run/pids/*); do
    kill -9 "${file##*/}"
    rm "$file"
    while kill -0 "${file##*/}" 2> /dev/null; do sleep 0.05; done
  done
}

# Runs a command. After a `&`, the next command does not wait for it, so a race in a block stays a race.
run() {
  case "$*" in
    *'hearsay agent'*) serve 'agent started' "$@" ;;
    *'hearsay up'*) serve 'http://.*/ui/' "$@" ;;
    *'hearsay watch'*) serve . "$@" ;;
    *'hearsay-lab playground'*) serve '^http://' "$@" ;;
    'serf agent'* | 'consul agent'*) serve 'agent running' "$@" ;;
    'serf monitor'*) serve 'INFO|info' "$@" ;;
    'node '*server.js*) serve 'is ready|127.0.0.1:' "$@" ;;
    'hearsay doctor') command "$@" || [[ $? == 4 ]] ;; # on a busy machine it warns of event loop lag
    *) command "$@" ;;
  esac
}
for program in hearsay hearsay-lab serf consul node npx; do eval "$program() { run $program \"\$@\"; }"; done

# Requires that nothing has failed in the background, and that every server still runs.
finish() {
  for file in $(find /run/pids -type f); do kill -0 "${file##*/}"; done
  [[ ! -e /run/log/failures ]]
  trap - EXIT
  echo finished
}
