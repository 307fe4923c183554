# Host 1 has the Debian package, and host 2 the archive. Both follow deploy/README.md.
source "${0%/*}/hosts.sh"
files() { on 1 find /etc /usr /var/lib -name '*hearsay*' | sort; }
now() { date +%s%3N; }

# Records the answers of host 2 until `answers` is called, which prints the different ones.
watch_answers() {
  while :; do listed 2; done > /run/answers &
  watcher=$!
}
answers() { kill "$watcher" && sort -u /run/answers; }

boot 1
boot 2
test "$(on 1 sh -c 'command -v node nodejs npm || true')" = ''
before=$(files)
for n in 1 2; do on $n sh -c 'ln -s /packages/hearsay* .'; done
block 1 deploy/README.md 'sha256sum'

block 2 deploy/README.md 'strip-components'
on 2 hearsay keys generate | tee /run/key | put 2 /etc/hearsay/key
printf '%s\n' 'bind: 0.0.0.0:7946' 'keyFile: /etc/hearsay/key' | put 2 /etc/hearsay/cluster.yaml
on 2 systemctl enable --now hearsay
await 'host-2.*alive' on 2 hearsay members
# SIGUSR1 opens no inspector, at any moment of the start.
on 2 bash -c 'hearsay agent --bind 127.0.0.1:0 --http off --dns off & until grep -qs "^SigCgt:.*[2367abef]..$" /proc/$!/status
  do :; done; for i in {1..100}; do kill -USR1 $!; sleep 0.005; done; kill $!; wait' 2> /run/early.log || true
test "$(grep -c 'Debugger listening' /run/early.log)" = 0
echo 'passed the archive'

block 1 deploy/README.md 'apt-get install'
on 1 bash -c '. /usr/share/bash-completion/completions/hearsay && complete -p hearsay' >&2
test "$(on 1 systemctl is-active hearsay)" = inactive
# regression: keyless-default-is-silent
test "$(on 1 stat -c '%a %U %G' /etc/hearsay/key)" = '640 root hearsay'
# regression: unit-cannot-bind-port-53
printf '%s\n' 'dns: 127.0.0.1:53' 'datacenter: wrong' | put 1 /etc/hearsay/first.yaml
on 1 systemctl start hearsay
await '^ok.keys.all members use key' on 1 hearsay doctor
on 1 grep -q 0100007F:0035 /proc/net/udp
on 1 systemctl stop hearsay
on 1 rm /etc/hearsay/first.yaml
echo 'passed the default key, and port 53'

on 1 install -m 640 /dev/null /etc/hearsay/key
put 1 /etc/hearsay/key < /run/key
on 1 tee -a /etc/hearsay/hearsay.yaml > /dev/null << 'YAML'
bind: 0.0.0.0:7946
keyFile: /etc/hearsay/key
join: [10.0.0.2]
service: { name: web, port: 8080, check: { tcp: '10.0.0.254:8080', interval: 1s, failures_before_critical: 3 } }
YAML
start_application
block 1 deploy/README.md 'systemctl enable'
pid=$(on 1 systemctl show -P MainPID hearsay)
test "$(on 1 stat -c %U "/proc/$pid")" = hearsay
await 'host-2.*alive' on 1 hearsay members
await '^1$' listed 2
on 1 systemctl reload hearsay
await 'configuration reloaded' on 1 journalctl -u hearsay
echo 'passed the installation'

for n in 1 2; do for file in '' main.js main.css; do on $n curl -sf -o /dev/null "127.0.0.1:8500/ui/$file"; done; done
echo 'passed the dashboard'

# No other agent opens these stores, so only the disk can bring the key back.
for n in 1 2; do on $n hearsay store set greeting hello --store "local-$n" >&2; done
on 2 systemctl restart hearsay
test "$(on 2 hearsay store get greeting --store local-2)" = hello
await '^1$' listed 2
watch_answers
on 1 sh -c 'apt-get install --yes /packages/next/*.deb' >&2
test "$(on 1 systemctl show -P MainPID hearsay)" != "$pid"
await 'host-1.*alive' on 2 hearsay members
test "$(on 1 hearsay store get greeting --store local-1)" = hello
test "$(answers)" = 1
on 1 grep -q 10.0.0.2 /etc/hearsay/hearsay.yaml
echo 'passed the upgrade, with a durable store'

# regression: wrong-datacenter-restarts-in-a-loop
echo 'datacenter: wrong' | put 1 /etc/hearsay/wrong.yaml
on 1 systemctl restart hearsay || true
await '^failed$' on 1 systemctl is-active hearsay
test "$(on 1 systemctl show -P NRestarts hearsay)" = 0
on 1 rm /etc/hearsay/wrong.yaml
on 1 systemctl start hearsay
await 'host-1.*alive' on 2 hearsay members
await '^1$' listed 2
echo 'passed the refusal of another datacenter'

started=$(now)
on 1 systemctl poweroff || true # the power-off may kill the command
await '^0$' listed 2
echo "figure power-off $(($(now) - started))"
await 'populated 0' cat "$cgroup/1/cgroup.events"
cut_power 1
kill "$application"
watch_answers
boot 1
await 'ECONNREFUSED|refused' on 2 curl -sf 127.0.0.1:8500/v1/health/checks/web
test "$(answers)" = 0
echo 'passed the reboot'

on 1 apt-get purge --yes hearsay >&2
await 'host-1.*left' on 2 hearsay members
test "$(files)" = "$before"
echo 'passed the purge'
