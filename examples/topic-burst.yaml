# One node publishes faster than the others can handle. The subscribers report that they are overloaded, but they
# answer probes first, so no node is suspected. They then catch up without losing a message.
protocol: topics
nodes: 5
durationMs: 20000
settings: { handlerMs: 5 }
actions:
  - { at: 1000, kind: burst, node: 0, count: 1000 }
