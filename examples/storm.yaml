# The same storm runs twice: first without storm control, and then with it.
# Three nodes each send 1,000 user events in a second, but a node can handle only 20 per second.
#
# Without storm control, probes wait behind the events, so running nodes are suspected of having failed.
# With storm control, the nodes answer probes first and report the overload. No node is suspected.
#
# User events are best effort, and both runs lose most of them. Topics slow the sender down instead: see topic-burst.yaml.
protocol: topics
nodes: 8
durationMs: 90000
settings: { userEvents: true, handlerMs: 50 }
compare: stormControl
actions:
  - { at: 1000, kind: burst, node: 1, count: 1000 }
  - { at: 2000, kind: burst, node: 2, count: 1000 }
  - { at: 3000, kind: burst, node: 3, count: 1000 }
