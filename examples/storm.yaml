# The same storm runs twice: first without storm control, and then with it.
# One node sends 1,000 user events in a second, but the other nodes can handle only 100 per second.
#
# Without storm control, probes wait behind the events, so running nodes are declared failed.
# With storm control, the nodes answer probes first and report the sender. No node is declared failed.
#
# User events are best effort, and both runs lose some. Topics slow the sender down instead: see topic-burst.yaml.
# Storm control has limits. With `handlerMs: 20`, running nodes are declared failed in both runs.
protocol: topics
nodes: 5
durationMs: 30000
settings: { userEvents: true, handlerMs: 10 }
compare: stormControl
actions:
  - { at: 1000, kind: burst, node: 0, count: 1000 }
