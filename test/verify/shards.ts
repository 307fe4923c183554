/** A part of the nightly run. Every check is in exactly one shard, except `soak` and the two long ones of the map, which take longer. */
export interface Shard {
  /** How many checks run at once. Use 1 for checks that measure time, or that use all cores. */
  readonly concurrency: number
  /** The names of the checks. Put the slowest first. */
  readonly checks: readonly string[]
}

/** A shard misses its speed target if it takes longer than this. */
export const MAX_SHARD_MS: number = 30 * 60_000

const shard = (concurrency: number, names: string): Shard => ({ concurrency, checks: names.trim().split(/\s+/) })

/** The shards, by name. Their total should be at most 150 minutes on two cores, and is about 305. */
export const SHARDS: Readonly<Record<string, Shard>> = {
  'random-faults': shard(2, 'whole-node sharded-map deployments'), // the last one uses one core
  attacks: shard(1, 'byzantine hostile-peers'),
  'large-clusters': shard(2, 'pause-tolerance member-churn catalog cache datacenters session-store constant-traffic'),
  protocols: shard(
    2,
    `aggregation consistency determinism documents endpoints ledger operation-counts overlays override-rules
    isolation partition pubsub reconcile relay rolling-restart rumors scuttlebutt short-outage shrink silent-machine startup-model stock store-regions store
    topic-routing values fuzz-structure maelstrom ownership-model api-types vectors consistent-hash-vectors
    crdt-vectors gossipsub-vectors maelstrom-vectors negentropy-vectors phi-vectors riblt-vectors siphash-vectors`,
  ),
  'bad-input': shard(1, 'fuzz'),
  'real-faults': shard(1, 'chaos large-payload broadcast-churn'),
  processes: shard(
    2,
    `consul-applications federation partial-partition durability partition-healing minority-partition nat rotation
    context diagnosis upgrade sessions single-server two-servers object-repair two-tables handlers`,
  ),
  quorum: shard(1, 'one-side-pm2 one-side replaced-machines replaced-machines-real overlapping-versions'),
  'strong-store': shard(1, 'etcd incidents witness-record'),
  peers: shard(
    2,
    `swap consul-clients consul-diff serf-cluster serf-cli restarts keys queries coordinates alertmanager silences tls
    gossipsub-interop socket-io metrics tracing adapter-parity`,
  ),
  release: shard(
    2,
    'dashboard-heap consumer platforms recipes runbooks package site quick-starts released-examples plugins playground dashboard sweep',
  ),
  load: shard(
    1,
    `overload ring replicas storm hostile-clients blocked-event-loop sigterm start start-together start-together-down
    start-together-mixed`,
  ),
  planner: shard(1, 'plan'),
  speed: shard(1, 'versus-brokers idle-cost population scale'),
  scaling: shard(
    1,
    'scaling-map scaling-adapters scaling-express scaling-node scaling-rpc scaling-agent-kv scaling-agent-catalog scaling-agent-process scaling-store scaling-durable-store scaling-stored-map scaling-topics scaling-crdt',
  ),
  rivals: shard(1, 'packet-path versus-gossipsub versus-serf'), // these fail on a busy machine
  'papers-epidemics': shard(1, 'experiments-epidemics'),
  'papers-detection': shard(2, 'experiments-detection evidence'), // the second one mostly waits
  'papers-overlays': shard(1, 'experiments-overlays'),
  'papers-systems': shard(1, 'experiments-systems'),
  'case-studies': shard(1, 'studies studies-real'),
  'large-studies': shard(2, 'studies-full crashes'),
  'lab-examples': shard(1, 'lab-commands first-use git-install'),
}
