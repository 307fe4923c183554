/** The parts of a study's explanation that are the same in every run. */
export interface Introduction {
  /** The modeled system, in one sentence. */
  readonly system: string
  /** The designs that the study compares, and the terms that its answer uses. */
  readonly setup: string
  /** The title of the terminal's plot, with its unit. */
  readonly plot: string
  /** The bars of the plot. A measurement whose name ends with `-share` is drawn as a percentage. */
  readonly rows: readonly (readonly [label: string, measure: string])[]
  /** Explains why a measurement can differ from a figure that is claimed without a source, by measurement name. */
  readonly differences: Readonly<Record<string, string>>
}

/** The introduction of each study, by the study's name. */
export const INTRODUCTIONS: Readonly<Record<string, Introduction>> = {
  cassandra: {
    system:
      'Cassandra is a database that replicates rows across regions, and detects failed nodes by gossiping heartbeats.',
    setup:
      'A node convicts a peer, which means that it marks the peer as down, when a measure of its silence (phi) passes a threshold. A write’s level says how many replicas must confirm it.',
    plot: 'Acknowledged writes lost with a region, by level',
    rows: [
      ['one', 'lost-one-writes'],
      ['local-quorum', 'lost-local-quorum-writes'],
      ['local-all', 'lost-local-all-writes'],
      ['two-regions', 'lost-two-regions-writes'],
    ],
    differences: {
      'lost-one-writes': 'A write is lost if all of its copies are in the region that fails.',
      'detection-p99-s':
        'The default threshold waits for about 18 heartbeat intervals, so the figure needs faster gossip or a lower threshold.',
      'messages-per-node-per-s':
        'An exchange has three messages, and a node starts little more than one exchange per second.',
      'sketch-read-only-share':
        'That share of the healthy nodes would become read-only, because a node contacts only a few peers in 10 s.',
    },
  },
  'swim-at-scale': {
    system:
      'SWIM detects failures in a large cluster: each node probes one peer at a time, and a suspected peer is declared dead unless it answers in time.',
    setup:
      'We compare seven settings. "sketch" is plain SWIM with a suspicion timeout of 5 s. The "yaml" settings probe every 500 ms, and wait for three probe periods, for 60 s, or for a time that scales with the cluster. "memberlist" follows HashiCorp’s library, "default" is hearsay without options, and "plan" comes from hearsay-lab plan.',
    plot: 'Mean time to detect a crash (s)',
    rows: [
      ['sketch', 'sketch-detection-mean-s'],
      ['yaml-3-periods', 'yaml-3-periods-detection-mean-s'],
      ['yaml-60-s', 'yaml-60-s-detection-mean-s'],
      ['yaml-scaled', 'yaml-scaled-detection-mean-s'],
      ['memberlist', 'memberlist-detection-mean-s'],
      ['default', 'default-detection-mean-s'],
      ['plan', 'plan-detection-mean-s'],
    ],
    differences: {
      'yaml-3-periods-false-deaths':
        'That is the number of live nodes declared dead. A node that pauses for a few seconds cannot answer within three periods.',
    },
  },
  consul: {
    system:
      'In this Consul-like service catalog, gossip tells the load balancers of several datacenters which service instances are healthy.',
    setup: 'The baseline sends each registration once to three members, and never forwards or expires it.',
    plot: 'Time until every observer has seen a change (s)',
    rows: [
      ['new instance', 'visible-max-s'],
      ['failed health check', 'service-removed-max-s'],
      ['silent host (median)', 'host-removed-median-s'],
      ['other datacenters', 'global-max-s'],
    ],
    differences: {
      'pool-removed-max-s':
        'A silent host is removed only after a probe has failed, the suspicion has timed out, and the verdict has spread.',
    },
  },
  bitcoin: {
    system:
      'Bitcoin relays each new block to all nodes, although they already hold most of its transactions in their pool of pending transactions (the mempool).',
    setup:
      'A compact block replaces the transactions with short ids. The overlap is the share of them that a receiver already has. The baseline pushes the compact block to all peers, instead of the three that asked for it.',
    plot: 'What compact blocks save against full blocks (%)',
    rows: [
      ['block traffic', 'block-saved-share'],
      ['time to 90% of nodes', 'delay-saved-share'],
      ['all traffic', 'node-saved-share'],
    ],
    differences: {
      'transaction-last-s':
        'The model has far fewer nodes than the real network, so a transaction needs fewer hops. The time also depends on the delay that we assume before each announcement.',
      'block-saved-share': 'A receiver still downloads the short ids, and every transaction that it lacks.',
      'node-saved-share': 'Compact blocks shrink only the blocks. Every transaction must still be announced and sent.',
      'storm-saved-share':
        'The rate limit admits a fixed number of low-fee transactions per second, so the saving depends on that limit and on the workload.',
    },
  },
  lightning: {
    system:
      'In the Lightning payment network, a payer computes a route from its own copy of the channel graph, which gossip keeps current.',
    setup:
      'With staggered flooding, a node collects updates and forwards them every 60 s. With reconciliation, two peers compare their sets of updates and send only the difference.',
    plot: 'Mean delay of a channel update (s)',
    rows: [
      ['flooding every 60 s', 'staggered-mean-s'],
      ['flooding every 5 s', 'fast-flood-mean-s'],
      ['reconciliation', 'reconciled-mean-s'],
    ],
    differences: {
      'staggered-p95-s':
        'Staggered flooding holds an update for up to 60 s at each hop, and most paths have several hops.',
    },
  },
  'object-repair': {
    system:
      'An S3-like object store keeps a copy of a bucket in each region, and repairs the copies in the background.',
    setup:
      'Our design uses version vectors, checksums and records of deletions (tombstones). The baseline compares listings, and copies the object with the latest timestamp. That rule brings deleted objects back, misses corrupt content, and trusts skewed clocks.',
    plot: 'Wrong copies after the repair',
    rows: [
      ['hearsay', 'wrong-objects'],
      ['latest timestamp wins', 'sketch-wrong-objects'],
    ],
    differences: {
      'saved-share': 'Each differing object adds bytes to a comparison, so the saving shrinks as more objects differ.',
    },
  },
  'ride-matching': {
    system:
      'An Uber-like service divides a city into cells, assigns the cells to servers with a hash ring, and matches each ride with a nearby driver.',
    setup:
      'Our design splits and moves busy cells. The baseline has fixed cells, and searches only the cell of the pickup. We check each search against a scan of all drivers (brute force).',
    plot: 'Drivers assigned twice',
    rows: [
      ['connected cluster', 'double-assignments'],
      ['during a partition', 'partition-double-assignments'],
    ],
    differences: {
      'matched-in-2-s-share':
        'A match fails if no free driver is near the pickup, so the share depends on the supply of drivers that we assume.',
      'routing-accuracy': 'Servers briefly disagree about the owner of a cell while the ring changes.',
    },
  },
  ethereum: {
    system:
      'In an Ethereum-like blockchain, gossip spreads blocks, the votes of validators (attestations), and proofs that a validator voted twice.',
    setup:
      'The baseline pushes whole blocks to random peers, and "gossipsub" sends them along a mesh. With "header-first", nodes gossip only the header and then fetch the body. A fork occurs if a miner finds a block before the previous one has arrived.',
    plot: 'Copies of each block sent per node',
    rows: [
      ['baseline', 'sketch-copies'],
      ['gossipsub', 'gossipsub-copies'],
      ['header-first', 'header-first-copies'],
    ],
    differences: {
      'fork-rate-reduction':
        'Forks depend on the delay. Sending headers first saves bytes, but adds a round trip to each hop.',
      'bytes-saved-share':
        'The saving depends on the baseline. Ours sends each node about ten copies of a block, where one is enough.',
    },
  },
  messaging: {
    system:
      'A WhatsApp-like chat service stores messages on edge servers for phones that are often offline, during a festival’s peak in traffic.',
    setup:
      'Servers gossip their spare capacity, so that a busy server can forward work. The baseline has no storage and no message ids: two servers try five times each, and then ask their neighbors.',
    plot: 'What happens to messages (%)',
    rows: [
      ['hearsay: first attempt works', 'first-attempt-share'],
      ['hearsay: arrives in 2 s', 'within-2-s-share'],
      ['baseline: lost', 'sketch-lost-share'],
      ['baseline: duplicated', 'sketch-duplicated-share'],
    ],
    differences: {
      'first-attempt-share':
        'The model treats 4G coverage as the share of time that a phone is online, so many first attempts find the phone offline.',
      'within-2-s-share': 'A message must wait for a busy server, and then until its recipient has coverage again.',
    },
  },
  'regional-content': {
    system:
      'A ShareChat-like network spreads posts between servers in India’s states, and prefers servers that share a post’s language.',
    setup:
      'Uniform gossip ignores the language. Our design keeps a share of such uniform calls, so that no state is cut off (starved) from national items.',
    plot: 'Copies of a regional item (% of all servers)',
    rows: [
      ['uniform gossip', 'uniform-copies-percent'],
      ['weights alone', 'weights-only-copies-percent'],
      ['gossip by language', 'weighted-copies-percent'],
    ],
    differences: {
      'copies-saved-percent':
        'The saving depends on how many servers share a language, because all of those need a copy.',
    },
  },
  'live-streaming': {
    system:
      'Viewers of a Hotstar-like live stream share a mobile cell, and each must choose a video quality that plays without stalling (rebuffering).',
    setup:
      'With our rule, gossiped reports of throughput can only lower a viewer’s quality. The baseline plays the highest quality that the mean of the reports allows.',
    plot: 'Time spent rebuffering (%)',
    rows: [
      ['gossip', 'gossip-rebuffering-percent'],
      ['deciding alone', 'alone-90-rebuffering-percent'],
      ['baseline', 'sketch-rebuffering-percent'],
      ['lowest quality', 'lowest-rebuffering-percent'],
    ],
    differences: {
      'sketch-extra-rebuffering-points': 'The mean ignores a viewer’s own link, so viewers with a weak signal stall.',
      'gossip-rebuffering-percent':
        'Reports from other viewers cannot prevent a stall when a viewer’s own signal drops.',
      'bitrate-saved-percent':
        'Our rule lowers the quality by one level at most, and every viewer still downloads its own stream.',
    },
  },
  'flash-sale': {
    system:
      'In a Flipkart-like flash sale, several servers (shops) must open at the same moment, and sell a fixed stock without selling any unit twice.',
    setup:
      'Our shops agree on a cluster time, and pass unsold stock to each other. The baseline gives each shop a fixed quota, and a countdown that the shop polls every 100 ms.',
    plot: 'Shops that open within 100 ms of the announced time (%)',
    rows: [
      ['cluster time', 'on-time-share'],
      ['baseline countdown', 'sketch-on-time-share'],
      ['own wall clock', 'wall-clock-on-time-share'],
    ],
    differences: {
      'sketch-on-time-share': 'The countdown ignores the network delay, and polling adds up to 100 ms.',
    },
  },
  'contact-tracing': {
    system:
      'In a contact tracing app inspired by Aarogya Setu, phones record each other’s Bluetooth beacons, and pass on the keys of diagnosed people when they meet.',
    setup:
      'The baseline’s beacon is a hash of the user id, the time and a shared salt. An eavesdropper tries to link beacons to follow a person. Counts per area get random noise, and a smaller ε means more privacy.',
    plot: 'Exposed people alerted without internet (%)',
    rows: [
      ['within 4 hours', 'alerted-in-4-h-share'],
      ['by the end of the run', 'alerted-offline-share'],
    ],
    differences: {
      'alerted-in-4-h-share':
        'Without a server, keys move only when people meet, and some exposed people never meet a phone that has the key.',
    },
  },
  'multi-region': {
    system:
      'Servers in several regions cache the rows of one database, and gossip tells them when a write has made a row stale.',
    setup:
      'We compare hearsay’s cache(), a replicated store and a topic. The baseline sends the key to three random servers, and each forwards it to three more with a probability of 0.7.',
    plot: 'Servers that know of a write after 200 ms (%)',
    rows: [
      ['cache()', 'cache-in-200-ms-percent'],
      ['replicated store', 'store-in-200-ms-percent'],
      ['topic', 'topic-in-200-ms-percent'],
      ['baseline', 'sketch-in-200-ms-percent'],
    ],
    differences: {
      'sketch-in-200-ms-percent':
        'Random forwarding crosses between distant regions several times, and misses some servers altogether.',
      'sketch-reached-percent': 'Forwarding stops at random, and nothing repairs a missed invalidation.',
      'cache-loads-saved-percent':
        'The saving depends on how often keys are read again, and a short run mostly fills cold caches.',
      'sketch-traffic-percent':
        'The share depends on the size of the rows and the rate of writes, which we had to assume.',
    },
  },
  byzantine: {
    system:
      'In a payment network, some members forge payments or spend the same money twice, and the honest members must exclude (quarantine) them.',
    setup:
      'hearsay can quarantine a member on the proof of one lie. The baseline is a point system. A member starts at 50 points, gains 1 per valid message, loses 5 or 10 per lie, and is quarantined below 10.',
    plot: 'Double spenders that were quarantined (%)',
    rows: [
      ['hearsay', 'conflict-quarantined-share'],
      ['point system', 'points-conflict-quarantined-share'],
    ],
    differences: {
      'points-conflict-quarantined-share':
        'Valid messages earn points, so an attacker that lies rarely keeps a high score.',
      'points-conflict-remaining-share':
        'An attacker keeps spending twice until it has lost its points, and valid messages earn them back.',
    },
  },
}
