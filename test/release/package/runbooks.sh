# Follows docs/agent-operations.md. Hosts 1 to 4 and 6 are the datacenter paris, whose gateway is host 1. Host 5 is london,
# and uses etcd. The arguments after the root are etcd, Prometheus and dig.
source "${0%/*}/hosts.sh"
etcd=$2 prometheus=$3 dig=$4 project=${0%/*}/../../..
runbook() { block "$1" docs/agent-operations.md "$2"; }
new_key() { head -c 32 /dev/urandom | base64; }
status_of() { on "$1" hearsay members | grep "^host-$2" || echo absent; }
started_at() { for n; do on "$n" systemctl show -P ExecMainStartTimestampMonotonic hearsay; done; }

# add_host N KEY-FILE SETTING...
add_host() {
  boot "$1"
  on "$1" sh -c 'ln -s /packages/*.deb .; mkdir -p /etc/wan'
  put "$1" current.key < "$2"
  put "$1" /etc/wan/key < /run/wan.key
  printf '%s\n' 'dataDir: /var/lib/hearsay' 'bind: 0.0.0.0:7946' 'monitor: 0.0.0.0:8590' 'keyFile: /etc/hearsay/key' \
    'stores: { notes: {} }' "${@:3}" | put "$1" hearsay.yaml
  runbook "$1" 'systemctl enable'
}
WEB="service: { name: web, port: 8080, check: { tcp: '10.0.0.254:8080', interval: 1s } }"
GATEWAY=('wanBind: 0.0.0.0:8302' 'wanKeyFile: /etc/wan/key')
add_paris() { add_host "$1" /run/paris.key 'datacenter: paris' "$WEB" "${@:2}"; }
# London may not have heard that these were replaced.
remove_earlier_hosts() { for name in host-2 host-3; do on "$1" hearsay remove $name --force >&2; done; }
has_data() {
  await '^blue$' on "$1" hearsay kv get app/color
  await '^hello$' on "$1" hearsay store get greeting --store notes
}

for pool in paris london wan; do new_key > "/run/$pool.key"; done
start_application
"$etcd" --data-dir /run/etcd --listen-client-urls http://10.0.0.254:2379 \
  --advertise-client-urls http://10.0.0.254:2379 &> /run/etcd.log &
etcd_pid=$!
add_paris 1 "${GATEWAY[@]}"
for n in 2 3; do add_paris $n 'join: [10.0.0.1, 10.0.0.2, 10.0.0.3]'; done
add_host 5 /run/london.key 'datacenter: london' 'strongStore: etcd:http://10.0.0.254:2379' "${GATEWAY[@]}" \
  'wanJoin: [10.0.0.1]'
await web on 5 hearsay services --dc paris
on 1 hearsay kv put app/color blue >&2
on 1 hearsay store set greeting hello --store notes >&2
runbook 1 'kv export'
for file in kv.json notes.backup; do on 1 cat $file > "/run/$file"; done

for packages in /packages/next /packages; do
  for n in 1 2 3; do
    before=$(started_at $n)
    on $n sh -c "rm *.deb && ln -s $packages/*.deb ."
    runbook $n allow-downgrades
    test "$(started_at $n)" != "$before"
    test "$(listed $((n % 3 + 1)))" = 3
  done
done
has_data 3
echo 'passed the upgrade and the rollback'

before=$(started_at 1 2 3 5)
await web on 5 hearsay services --dc paris
runbook 2 $'keys rotate\n'
runbook 1 'keys rotate --wan'
runbook 2 --reveal
test "$(on 2 cat current.key)" != "$(cat /run/paris.key)"
on 2 cat current.key > /run/paris.key
on 1 hearsay keys list --reveal --wan | cut -f 1 > /run/wan.key
test "$(started_at 1 2 3 5)" = "$before"
await web on 5 hearsay services --dc paris
echo 'passed the rotation of both keys'

add_paris 4 'join: [10.0.0.1, 10.0.0.2]'
cut_power 3
await failed status_of 1 3
runbook 1 --prune
await absent status_of 4 3
add_paris 6 'join: [10.0.0.1, 10.0.0.2]'
runbook 2 'hearsay leave'
await left status_of 1 2
cut_power 2
has_data 6
await '^3$' listed 4
echo 'passed the replacement of a dead and a running host'

# Host 6 does not return, and one of the two seeds of host 4 no longer exists.
for n in 1 4 6; do cut_power $n; done
for n in 4 1; do boot $n; done
runbook 4 'checks --status critical'
runbook 4 'hearsay bootstrap'
for n in 1 4; do has_data $n; done
await '^2$' listed 4
await 'waits for host-' on 1 hearsay doctor
runbook 4 'host-6 --force'
remove_earlier_hosts 4
await web on 5 hearsay services --dc paris
echo 'passed the recovery of a datacenter'

# All disks of paris are lost.
for n in 1 4; do on $n systemctl stop hearsay; done
for n in 1 4; do on $n sh -c 'rm -r /var/lib/hearsay' && put $n /etc/hearsay/key < /run/paris.key; done
put 1 /etc/wan/key < /run/wan.key
echo 'wanJoin: [10.0.0.5]' | put 1 /etc/hearsay/wan.yaml
for n in 1 4; do on $n systemctl start hearsay; done
await 'host-4.*alive' on 1 hearsay members
on 1 sh -c '! hearsay kv get app/color'
for file in kv.json notes.backup; do put 1 $file < "/run/$file"; done
runbook 1 'host-6 --force'
remove_earlier_hosts 1
runbook 1 'kv import'
has_data 4
echo 'passed the restore of a backup'

test "$(sort -u /run/blocks | wc -l)" = "$(sed -n '/^## Runbooks/,$p' "$project/docs/agent-operations.md" | grep -c '^```sh')"
echo 'passed every block of the page'

await web on 5 hearsay services --dc paris
while read -r command; do
  on 1 timeout 60 sh -c "$command" < /dev/null >&2 || test $? = 4 # a warning
done < <(grep -Po '^\| `Hearsay[^|]*\| `\K[^`]+' "$project/docs/agent-operations.md" | sort -u |
  sed 's/NODE/host-4/; s/SERVICE/web/; s/STORE/notes/; s/DATACENTER/london/; s/ top$/ top --json --count 1/')
echo 'passed the command of each alert'

sed '/^ *for:/d' "$project/deploy/prometheus/hearsay.rules.yaml" > /run/rules.yaml
cat > /run/prometheus.yaml << 'YAML'
global: { scrape_interval: 1s, evaluation_interval: 1s }
rule_files: [rules.yaml]
scrape_configs:
  - { job_name: paris, static_configs: [targets: ['10.0.0.1:8590', '10.0.0.4:8590']] }
  - { job_name: london, static_configs: [targets: ['10.0.0.5:8590']] }
YAML
"$prometheus" --config.file=/run/prometheus.yaml --storage.tsdb.path=/run/prometheus &> /run/prometheus.log &
query() { curl -s 127.0.0.1:9090/api/v1/query --data-urlencode "query=$1"; }
await '"3"]' query 'count(hearsay_build_info)'
test "$(query 'ALERTS{alertname=~"Hearsay(Service|Dns|Strong|Agent).*"}' | grep -c alertname)" = 0
kill "$application" "$etcd_pid"
for alert in ServiceDown StrongStoreUnavailable; do await "Hearsay$alert" query ALERTS; done
cut_power 5
look_up_and_query() {
  nsenter --net=/run/netns/host-1 "$dig" +tries=1 @127.0.0.1 -p 8600 web.service.london.consul
  query ALERTS
}
for alert in AgentDown FederationDown DnsFailures; do await "Hearsay$alert" look_up_and_query; done
echo 'passed the alerts in Prometheus'
