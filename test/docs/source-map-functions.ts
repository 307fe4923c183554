/**
 * Every algorithm, system and scenario that needs a row in docs/lab.md, with the functions that its command must call.
 * An entry is a module's path below `packages`, and the name of a function or method. Choose functions that run only
 * if the row's subject does.
 */
export const REQUIRED_FUNCTIONS: Readonly<Record<string, readonly string[]>> = {
  'Gossip in general': [
    'lab/src/cli/playground/serve-playground servePlayground',
    'agent/src/ui/page-files sendPageFile',
  ],
  'The history of gossip': ['lab/src/cli/experiments/print-claims printClaims'],
  'The epidemic model (SIR)': [
    'lab/src/population/ode/epidemics sir',
    'lab/src/population/ode/dormand-prince integrate',
    'lab/src/population/counts spreadByCounts',
  ],
  Convergence: ['lab/src/population/counts #push', 'lab/src/population/counts #pull'],
  'Probabilistic guarantees': ['lab/src/experiments/spreading/synchronous-spread step'],
  'Anti-entropy and Merkle trees': [
    'extras/src/reconcile/merkle/merkle #compareChildren',
    'lab/src/experiments/reconcile/leaf-repair repairByLeaves',
  ],
  'Rumor mongering': ['lab/src/population/stop-policy staysActive'],
  'Background dissemination': [
    'hearsay/src/features/store/protocol/replica/record-pusher #send',
    'hearsay/src/features/store/protocol/replica/anti-entropy #onSummary',
  ],
  'Push, pull and push-pull': [
    'extras/src/rumor/protocol/rumor #callPeers',
    'extras/src/rumor/protocol/rumor #responseTo',
  ],
  'Byzantine failures': [
    'hearsay/src/features/evidence/protocol/audit observe',
    'hearsay/src/features/topics/validation-queue add',
    'hearsay/src/features/reputation/protocol/quarantines add',
  ],
  'Network partitions': [
    'hearsay/src/testing/virtual-network partition',
    'hearsay/src/features/store/protocol/replica/anti-entropy #onPage',
    'hearsay/src/features/store/protocol/replica/merge mergeRecords',
  ],
  'Message loss and churn': [
    'hearsay/src/membership/swim/indirect-prober begin',
    'hearsay/src/features/catalog/protocol/catalog-gossip #runAntiEntropy',
    'hearsay/src/features/catalog/protocol/catalog-gossip #forget',
  ],
  SWIM: ['hearsay/src/membership/swim/indirect-prober begin', 'hearsay/src/membership/swim/suspicion confirm'],
  Plumtree: [
    'hearsay/src/replication/overlay/protocol/plumtree/plumtree #prune',
    'hearsay/src/replication/overlay/protocol/plumtree/plumtree #onGraft',
  ],
  HyParView: [
    'hearsay/src/replication/overlay/protocol/hyparview/hyparview #onShuffle',
    'hearsay/src/replication/overlay/protocol/hyparview/hyparview #promote',
  ],
  'The minimum number of messages': [
    'extras/src/rumor/protocol/rumor #onFeedback',
    'extras/src/rumor/protocol/rumor #sendBodies',
  ],
  'Bandwidth against latency': [
    'extras/src/relay/protocol/announce/announce-relay #sendItem',
    'lab/src/layers/relay-network relayNetwork',
  ],
  'Fault tolerance against efficiency': [
    'lab/src/experiments/spreading/infect-and-die planOf',
    'lab/src/population/counts #age',
  ],
  'The theory in numbers': ['lab/src/experiments/claims/runs/theory-runs pushMessages'],
  'Cassandra: gossip': [
    'extras/src/endpoint-state/protocol/endpoint-gossip #onSyn',
    'extras/src/endpoint-state/protocol/endpoint-gossip #onAck',
  ],
  'Cassandra: phi accrual': [
    'hearsay/src/membership/detection/phi/cassandra-phi-accrual isAvailable',
    'lab/src/experiments/phi/wrong-tail lowerTailPhi',
  ],
  'Consul: LAN and WAN pools': [
    'hearsay/src/features/catalog/protocol/catalog-gossip #onPush',
    'hearsay/src/features/federation/remote-catalogs mirror',
  ],
  'Consul: SWIM': [
    'hearsay/src/membership/swim/indirect-prober begin',
    'hearsay/src/membership/swim/indirect-prober sendNack',
  ],
  'Consul: performance': [
    'lab/src/studies/consul/lan runLan',
    'hearsay/src/features/catalog/protocol/catalog-gossip #apply',
  ],
  'Bitcoin: transactions and compact blocks': [
    'extras/src/relay/protocol/announce/announce-relay #onAnnounce',
    'extras/src/relay/protocol/batch/batch-relay #onCompact',
  ],
  Lightning: [
    'lab/src/studies/lightning/bolt7 isSignedBy',
    'lab/src/protocols/staggered-flood onMessage',
    'lab/src/studies/lightning/graph routes',
  ],
  'S3: cross-region anti-entropy': [
    'extras/src/reconcile/reconciler receive',
    'lab/src/studies/object-repair/versions decide',
  ],
  'Ringpop: architecture': [
    'hearsay/src/features/ring/client #route',
    'hearsay/src/features/ring/handoff-sender #sendBatch',
  ],
  'Ringpop: restaurants and rides': [
    'lab/src/studies/ride-matching/geo-index nearest',
    'lab/src/studies/ride-matching/geo-index #split',
  ],
  'Ethereum: block propagation': [
    'lab/src/studies/ethereum/app #onHeader',
    'extras/src/gossipsub/protocol/peer-scores scoreOf',
  ],
  'Ethereum: attestations': [
    'extras/src/gossipsub/protocol/subnets topicOf',
    'lab/src/studies/ethereum/app #onVote',
    'lab/src/studies/ethereum/messages verifyProof',
  ],
  'WhatsApp: message delivery': ['extras/src/mailbox/mailbox send', 'extras/src/mailbox/mailbox ack'],
  'WhatsApp: festival traffic': [
    'lab/src/studies/messaging/app #publishLoad',
    'lab/src/studies/messaging/app #pickPeer',
  ],
  'ShareChat: content in many languages': [
    'extras/src/rumor/protocol/weighted-sampler sample',
    'extras/src/rumor/protocol/rumor #learn',
  ],
  'Hotstar: stream quality': ['hearsay/src/features/aggregate/protocol/grouped-aggregation onMessage'],
  'Flipkart: flash sales': [
    'hearsay/src/features/crdt/protocol/types/escrow take',
    'extras/src/clock/clock-layer #onResponse',
  ],
  'Aarogya Setu: contact tracing': [
    'lab/src/studies/contact-tracing/gaen identifiersOf',
    'lab/src/studies/contact-tracing/app exchange',
  ],
  'A production SWIM implementation': [
    'hearsay/src/membership/swim/probe-timeouts record',
    'hearsay/src/membership/swim/suspicion confirm',
  ],
  'Netflix: settings for large clusters': [
    'lab/src/studies/swim-at-scale/settings baselineSettings',
    'lab/src/experiments/plan/search searchPlan',
  ],
  'Anti-entropy for databases': [
    'hearsay/src/features/store/protocol/replica/anti-entropy #onPage',
    'hearsay/src/features/store/protocol/replica/exchange #descend',
    'hearsay/src/features/store/protocol/replica/bandwidth pageBytesFor',
    'hearsay/src/features/store/protocol/replica/range-queue repeatAbove',
    'lab/src/experiments/anti-entropy/anti-entropy merge',
  ],
  'Cassandra and DynamoDB: repair results': [
    'hearsay/src/features/store/protocol/replica/record-pusher forward',
    'hearsay/src/features/store/protocol/replica/anti-entropy #finish',
  ],
  'Cache invalidation': [
    'hearsay/src/features/cache/protocol/multicast onAck',
    'lab/src/studies/multi-region/baselines sketch',
  ],
  'Service discovery and health checks': [
    'lab/src/studies/consul/app runCheck',
    'hearsay/src/features/catalog/protocol/catalog-gossip write',
  ],
  'Service discovery benchmarks': [
    'lab/src/studies/consul/wan runWan',
    'hearsay/src/features/federation/failover lookUp',
  ],
  'Partition detection': [
    'hearsay/src/features/partition/majority update',
    'hearsay/src/features/partition/protocol/partition-monitor #updateLinks',
  ],
  'Partition healing': [
    'hearsay/src/features/partition/protocol/healing addReturned',
    'hearsay/src/features/store/store-healing #onRepaired',
  ],
  'A regional outage': [
    'lab/src/studies/cassandra/outage runOutage',
    'lab/src/studies/cassandra/minority runMinority',
    'hearsay/src/testing/virtual-network fastForward',
  ],
  'False positives and adaptive phi': [
    'hearsay/src/membership/detection/adaptive-threshold/adaptive-threshold observe',
    'hearsay/src/membership/detection/adaptive-threshold/adaptive-threshold onFalseAlarm',
    'hearsay/src/membership/detection/adaptive-threshold/network-quality #onProbed',
  ],
  'Storm detection and mitigation': [
    'hearsay/src/transport/storm-control top',
    'hearsay/src/transport/scheduler #yield',
  ],
  'Bitcoin: a transaction storm': ['lab/src/studies/bitcoin/whole-nodes relayStorm'],
  'Ethereum: late blocks': ['lab/src/studies/ethereum/study forkRate'],
  'Byzantine-tolerant gossip': [
    'hearsay/src/features/evidence/protocol/evidence-gossip spread',
    'hearsay/src/features/reputation/protocol/quarantines addForScore',
  ],
  'An attack by 15% of the nodes': [
    'hearsay/src/features/reputation/protocol/quarantines add',
    'lab/src/studies/byzantine/study applyPoints',
  ],
}
