# Each `test_` function sets up what a page assumes, runs its `sh` blocks, and checks their effect.
# commands.interop.test.ts runs each on a machine of its own, with the helpers in machine.sh.

keys() { for file; do (umask 077 && openssl rand -base64 32 > "$file"); done; }

certificates() {
  local new='openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes'
  $new -keyout ca.key -out cluster-ca.pem -subj /CN=authority 2> /dev/null
  $new -keyout node.key -out node.pem -subj /CN=node -CA cluster-ca.pem -CAkey ca.key \
    -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:10.0.0.7,IP:10.0.0.1 2> /dev/null
}

alertmanager() {
  echo '{ route: { receiver: none }, receivers: [{ name: none }] }' > alertmanager.yml
  serve 'Listening' prometheus-alertmanager "--config.file=$PWD/alertmanager.yml" "--storage.path=$PWD/data" "$@"
}

test_readme() {
  fragment README.md optionsFromEnv > app.mjs
  fragment README.md HEARSAY_JOIN > start.sh
  ln -s "$PROJECT/packages/hearsay" "$PROJECT"/node_modules/{express,express-session} node_modules
  source start.sh >> /run/log/servers 2>&1
  for port in 8081 8082; do await 200 curl -s -o /dev/null -w '%{http_code}' "127.0.0.1:$port"; done
  local id
  id=$(curl -fs -c cookies 127.0.0.1:8082)
  kill -9 $!
  test "$(curl -fs -b cookies 127.0.0.1:8081)" = "$id"
}

test_migrate_from_redis() {
  fragment docs/sessions-and-rate-limits.md createAdapter |
    sed "s/ secret,/ secret: 'secret',/; s/^app.get(/app.get('\/login', (request, response) => response.json((request.session.user = 'asha')))\n&/" > app.mjs
  ln -s "$PROJECT/packages/hearsay" "$PROJECT"/node_modules/{express,express-rate-limit,express-session,socket.io} node_modules
  export HEARSAY_JOIN=127.0.0.1:7001,127.0.0.1:7002
  for n in 1 2; do PORT=808$n HEARSAY_NAME=app-$n HEARSAY_BIND=127.0.0.1:700$n node app.mjs >> /run/log/servers 2>&1 & done
  for port in 8081 8082; do await 200 curl -s -o /dev/null -w '%{http_code}' "127.0.0.1:$port/readyz"; done
  curl -fs -c cookies 127.0.0.1:8082/login > /dev/null
  kill -9 $!
  curl -fsi -b cookies 127.0.0.1:8081 > /run/log/output
  printed '"user":"asha"' 'X-RateLimit-Remaining: 98'
}

test_tokens() {
  hearsay agent
  block docs/agent-operations.md 'CONSUL_HTTP_TOKEN'
  block docs/agent.md 'dig @'
  printed 'SRV.* 8080 '
  script write-upstreams.sh cat
  block reference/cli.md 'hearsay watch'
  await '"Port": ?8080' cat "$log"
  block docs/agent.md 'hearsay ui'
  printed '^http://127.0.0.1:8500/ui/#token=.'
}

test_dns_clients() {
  hearsay agent --bind 10.0.0.7:7946 --insecure-gossip --name web-1 --service '{"name": "web", "port": 8080}'
  serve ready node -e 'http.createServer((_, response) => response.end("hello")).listen(8080, () => console.log("ready"))'

  printf '%s\n' defaults 'mode http' 'frontend in' 'bind :80' 'default_backend web' > haproxy.cfg
  fragment docs/agent.md server-template >> haproxy.cfg
  serve . haproxy -db -f haproxy.cfg
  await hello curl -s 127.0.0.1

  fragment docs/agent.md 'forward .' > Corefile
  serve CoreDNS coredns -dns.port 5301
  await 10.0.0.7 dig +short @127.0.0.1 -p 5301 web.service.consul

  fragment docs/agent.md rev-server > dnsmasq.conf
  serve started dnsmasq --no-daemon --no-resolv --port 5302 --conf-file=dnsmasq.conf
  await 10.0.0.7 dig +short @127.0.0.1 -p 5302 web.service.consul
  await web-1.node dig +short @127.0.0.1 -p 5302 -x 10.0.0.7
}

test_reverse_proxy() {
  fragment docs/agent-operations.md ops.example.com > hearsay.yaml
  hearsay agent --config hearsay.yaml
  mkdir -p /var/lib/nginx
  echo "events {} http { access_log off; server { listen 80; $(fragment docs/agent-operations.md proxy_pass) } }" > nginx.conf
  serve . nginx -e stderr -c "$PWD/nginx.conf" -g 'daemon off; error_log stderr notice;'
  await '<html' curl -sf -H 'Host: ops.example.com' 127.0.0.1/hearsay/ui/
  await '^200$' curl -s -o /dev/null -w '%{http_code}' -H 'Host: ops.example.com' 127.0.0.1/hearsay/v1/hearsay/health/ready
}

test_prometheus() {
  for i in 1 2; do hearsay agent --name web-$i --bind 10.0.0.$i:7946 --insecure-gossip --monitor 10.0.0.$i:8590; done
  cp deploy/prometheus/hearsay.rules.yaml .
  echo 'global: { scrape_interval: 1s }' > prometheus.yml
  fragment deploy/README.md scrape_configs >> prometheus.yml
  serve 'ready to receive' prometheus --config.file=prometheus.yml --storage.tsdb.path=data
  await '"2"]' curl -s 127.0.0.1:9090/api/v1/query --data-urlencode 'query=sum(up{job="hearsay"})'
  await '"alerting"' curl -s 127.0.0.1:9090/api/v1/rules
}

test_permanent_token() {
  block docs/agent-operations.md '--token-file'
  printed alive
}

test_alertmanager() {
  alertmanager --cluster.listen-address=127.0.0.1:9094
  curl -sf 127.0.0.1:9093/api/v2/silences -H 'content-type: application/json' -d '{"createdBy": "ada", "comment": "disks",
    "matchers": [{"name": "alertname", "value": "DiskFull", "isRegex": false}],
    "startsAt": "2020-01-01T00:00:00Z", "endsAt": "2999-01-01T00:00:00Z"}'
  block docs/extras.md 'hearsay agent'
  await '9094.*alive' hearsay members
  block docs/extras.md 'silences'
  printed 'active.*DiskFull'
}

test_backups() {
  hearsay agent --store inventory
  hearsay store set stock/apples 12 --store inventory
  block docs/backups-and-upgrades.md 'store backup'
  await 12 hearsay store get stock/apples --store inventory
}

test_map_backups() {
  hearsay agent --bind 127.0.0.1:7946
  ln -s "$PROJECT/packages/hearsay" node_modules
  cat > app.mjs <<'END'
import { createNode } from 'hearsay'
import { shardedMap } from 'hearsay/plugins'
const node = await createNode({ name: 'app', bind: '127.0.0.1:0', join: '127.0.0.1:7946', plugins: [shardedMap()] })
await node.shardedMap('sessions').set('asha', 1).then(() => console.log('filled'))
END
  serve filled node app.mjs
  block docs/backups-and-upgrades.md 'map backup'
  printed 'keys.*1' 'skipped.*1'
}

test_demo() {
  block docs/agent.md 'hearsay up'
}

test_agent_package() {
  block packages/agent/README.md 'hearsay agent'
  block packages/agent/README.md 'hearsay doctor'
  printed 'web-1.*alive'
}

test_event_handlers() {
  script node_modules/.bin/deploy.sh 'echo "$@" > deployed'
  block docs/agent.md '--on'
  hearsay event deploy v42
  await --fast cat deployed
}

test_federation() {
  keys lan.key wan.key london.key
  hearsay agent --datacenter london --bind 10.2.0.1:7946 --key-file london.key --wan-bind 10.2.0.1:8302 \
    --wan-key-file wan.key --service '{"name": "orders", "port": 8080}'
  block docs/multi-site.md '--wan-bind'
  await london curl -s localhost:8500/v1/catalog/datacenters
  await 8080 curl -s 'localhost:8500/v1/health/service/orders?dc=london'
  block docs/multi-site.md 'catalog/datacenters'
  printed '"paris", ?"london"' '"Port": ?8080' 'IN.A.10.2.0.1' '10.2.0.1:8302 +alive'
}

test_discovery() {
  keys /etc/hearsay/key
  echo 10.0.0.1:7946 > /etc/hearsay/members
  printf '%s\n' '@ 60 IN SOA ns admin 1 60 60 60 60' '_gossip._tcp SRV 0 0 7946 seed' 'seed A 10.0.0.2' > zone
  printf 'example.com {\n file zone\n}\n' > Corefile
  serve CoreDNS coredns
  hearsay agent --name from-file --bind 10.0.0.1:7946 --key-file /etc/hearsay/key
  hearsay agent --name from-dns --bind 10.0.0.2:7946 --key-file /etc/hearsay/key
  block docs/forming-a-cluster.md '--join'
  await 'from-file.*alive' hearsay members
  await 'from-dns.*alive' hearsay members
}

test_serf_cluster() {
  block docs/consul-and-serf.md '-node=old'
  await 'old.*alive' serf members
  crash -node=old
  keys /etc/hearsay/key
  serf agent -node=web-1 -bind=10.0.0.1 -tag role=web "-encrypt=$(< /etc/hearsay/key)" '-event-handler=query:load=echo 0.5'
  block docs/consul-and-serf.md '--rpc'
  await 'web-1.*alive' hearsay members
  block docs/consul-and-serf.md 'serf monitor'
  printed 'web-1.*alive' "Response from 'web-1': 0.5"
}

test_kubernetes() {
  certificates
  openssl ecparam -name prime256v1 -genkey -noout -out sa.key
  echo 'secret,admin,admin,system:masters' > tokens
  serve 'ready to serve' etcd --unsafe-no-fsync
  serve 'Serving securely' kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=10.0.0.7 \
    --tls-cert-file=node.pem --tls-private-key-file=node.key --token-auth-file=tokens --feature-gates=WatchList=false \
    --service-account-{key,signing-key}-file=sa.key --service-account-issuer=test --service-cluster-ip-range=10.96.0.0/16
  kubectl config set-cluster test --server=https://10.0.0.7:6443 --certificate-authority=cluster-ca.pem --embed-certs
  kubectl config set-credentials admin --token=secret
  kubectl config set-context test --cluster=test --user=admin
  kubectl config use-context test
  await '^ok' kubectl get --raw /readyz

  block deploy/README.md '> key'
  block deploy/README.md 'kubectl apply'
  printed 'statefulset.apps/hearsay created'

  kubectl create namespace shop
  kubectl -n shop create service clusterip web --tcp=80
  # Without controllers, nothing else creates the slice.
  kubectl -n shop create -f - <<< '{ "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4",
    "metadata": { "name": "web", "labels": { "kubernetes.io/service-name": "web" } },
    "ports": [{ "name": "80", "port": 80 }], "endpoints": [{ "addresses": ["10.244.0.5"] }] }'
  block docs/multi-site.md 'export=true --kubernetes'
  block docs/multi-site.md 'annotate'
  await 'web-clusterset.*10.244.0.5' kubectl -n shop get endpointslices
  block docs/multi-site.md 'custom-columns'
  printed '^[^<]+ 10.244.0.5$'

  echo '{ name: db, bind: "10.0.0.7:7947", http: "127.0.0.1:8501", join: [127.0.0.1:7946], insecureGossip: true }' > /etc/hearsay/hearsay.yaml
  block docs/multi-site.md 'postgres'
  await 5432 kubectl get service postgres
}

test_maelstrom_node() {
  (
    block docs/lab.md '#!/bin/sh'
  ) <<< '{"src":"c1","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}}'
  printed init_ok
}

test_migration_from_consul() {
  keys /etc/hearsay.key
  sed -n '/^# .etc.hearsay.hearsay.yaml/,/^dns:/p' "$PROJECT/docs/consul-and-serf.md" > /etc/hearsay/hearsay.yaml
  echo '{ "service": { "name": "web", "port": 80, "tags": ["v1"] } }' > /etc/consul.d/web.json
  hearsay agent --name web-2 --datacenter dc1 --bind 10.0.0.12:7946 --key-file /etc/hearsay.key
  consul agent -dev -node=web-1 -bind=10.0.0.11 -config-dir=/etc/consul.d
  await Success consul kv put app/color blue
  consul services register -name orders -id orders-1 -port 8080
  block docs/consul-and-serf.md 'hearsay validate'
  block docs/consul-and-serf.md 'orders.json'
  block docs/consul-and-serf.md 'kv import'
  await ' 80 web-1' dig +short @127.0.0.1 -p 8600 web.service.consul SRV
  block docs/consul-and-serf.md 'diff'
  printed orders-ttl
}

test_members() {
  keys key
  hearsay agent --name web-1 --bind 10.0.0.7:7946 --key-file key
  for i in 2 3; do
    hearsay agent --name web-$i --bind 10.0.0.$i:7946 --key-file key --join 10.0.0.7 --tag role=web --on 'query:version=echo 1.2.3'
    await "web-$i.*alive" hearsay members
  done
  block docs/messages.md
  printed 'web-2.*1.2.3' 'web-3.*1.2.3'
  block docs/membership.md
  crash web-3
  await 'web-3.*failed' hearsay members
  block docs/forming-a-cluster.md 'hearsay remove'
  while hearsay members | grep web-3; do sleep 0.1; done
}

test_strict_mode() {
  keys key
  hearsay identity create operator.key > operator.pub
  for name in web-1 web-3; do
    hearsay identity create $name.key > $name.pub
    hearsay identity issue $name $name.pub --operator-key operator.key > $name.cert
  done
  HEARSAY_STRICT_OPERATORS=$(< operator.pub) hearsay agent --name web-1 --bind 10.0.0.7:7946 --key-file key \
    --data-dir data --strict-key-file web-1.key --strict-certificate-file web-1.cert
  serve sent node .build/test/docs/equivocator-process.js
  await ^proof hearsay evidence list
  block docs/security.md 'evidence verify'
  printed 'web-3.*topic:orders'
  block docs/security.md 'hearsay revoke'
  printed 'revoked.web-3'
  block docs/security.md 'rotate --operator-key'
}

test_tls() {
  certificates
  keys gossip.key
  block docs/security.md 'gossip.key'
  crash gossip.key
  local own="cert_file: $PWD/node.pem, key_file: $PWD/node.key" ca=$PWD/cluster-ca.pem
  echo "{ tls_server_config: { $own, client_ca_file: $ca, client_auth_type: RequireAndVerifyClientCert },
    tls_client_config: { $own, ca_file: $ca } }" > tls.yml
  alertmanager --cluster.listen-address=10.0.0.1:9094 "--cluster.tls-config=$PWD/tls.yml"
  block docs/security.md 'alertmanager-tls'
  await '10.0.0.1:9094.*alive' hearsay members
}

test_lab_package() {
  echo '{ nodes: 5, durationMs: 10000 }' > scenario.yaml
  block packages/lab/README.md
  printed 'infect-and-die.*passes'
}

test_example_programs() {
  block examples/bentocache/README.md
  block examples/graphql-subscriptions/README.md
  block examples/grpc/README.md
  block examples/sharded-counters/README.md
}

test_example_servers() {
  block examples/forward-http/README.md '--name a'
  block examples/forward-http/README.md 'curl'
  printed '"count":2'
  block examples/cache-invalidation/README.md
  curl -sf "$(cut -d ' ' -f 1 "$log")/status"
  block examples/socket-io-chat/README.md
  for port in 3001 3002; do await '"sid"' curl -s "127.0.0.1:$port/socket.io/?EIO=4&transport=polling"; done
}
