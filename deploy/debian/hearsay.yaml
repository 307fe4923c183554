# The agent reads every YAML and JSON file in /etc/hearsay. "hearsay agent --help" lists the settings, and
# "hearsay validate /etc/hearsay" checks them.
dataDir: /var/lib/hearsay

# To join other hosts, copy one key from "hearsay keys generate" to /etc/hearsay/key on each, and set these:
# datacenter: dc1
# bind: 0.0.0.0:7946
# keyFile: /etc/hearsay/key
# join: [10.0.0.1, 10.0.0.2]

# Health checks and metrics for Prometheus:
# monitor: 0.0.0.0:8590
