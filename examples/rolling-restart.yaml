# Twelve nodes exchange orders and configuration, while two are restarted and one is replaced.
# Run it with: hearsay-lab sim run examples/rolling-restart.yaml
seed: 1
nodes: 12
durationMs: 90000
options:
  tags: { role: worker }
  swim: { probeIntervalMs: 500, probeTimeoutMs: 250 }
network:
  latency: { kind: log-normal, medianMs: 1, sigma: 0.5 }
  loss: 0.01
actions:
  - { kind: publish, at: 10000, node: 0, topic: orders, bytes: 200, every: { periodMs: 500, times: 100 } }
  - { kind: write, at: 10000, node: 1, store: config, every: { periodMs: 2500, times: 20 } }
  - { kind: restart, at: 20000, node: 5, downMs: 5000 }
  - { kind: restart, at: 30000, node: 6, downMs: 5000 }
  - { kind: replace, at: 40000, node: 7, downMs: 15000 }
properties:
  - never: false-death
  - eventually: agreement
