/** The parts of a study's explanation that are the same in every run. */
export interface Introduction {
  /** The modeled system, in one sentence. */
  readonly system: string
  /** The designs that the study compares, and the terms that its answer uses. A newline starts a paragraph. */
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
      'Cassandra is a database that keeps copies (replicas) of each row in several regions, and detects failed nodes by gossiping heartbeats.',
    setup:
      'A node marks a peer as down when the peer’s heartbeat is overdue by more than a threshold, which Cassandra calls phi. A lower threshold finds a crash sooner, but raises more false alarms, in which a live peer is marked as down.\nA write is acknowledged to the client once enough replicas have confirmed it. The write’s level says how many are enough. "one" needs a single replica, "local-quorum" a majority of the writer’s region, and "local-all" that whole region. "two-regions" also needs a replica in another region. Clients write at all four levels in three regions. One region is cut off from the others, then loses power and all its data, and restarts later.',
    plot: 'Acknowledged writes that were lost with the region, by level',
    rows: [
      ['one', 'lost-one-writes'],
      ['local-quorum', 'lost-local-quorum-writes'],
      ['local-all', 'lost-local-all-writes'],
      ['two-regions', 'lost-two-regions-writes'],
    ],
    differences: {
      'lost-one-writes':
        'A write is lost if all of its copies are in the region that fails, so the claim needs the level "two-regions".',
      'detection-p99-s':
        'Each step of the threshold adds about 2.3 heartbeat intervals of waiting, so the default of 8 waits for about 18 intervals. The news of each heartbeat also needs several rounds to spread. The claimed time therefore needs faster gossip or a lower threshold.',
      'messages-per-node-per-s':
        'A gossip exchange has three messages, and a node starts little more than one exchange per second. The protocol does not need as many messages as the report says.',
      'sketch-read-only-share':
        'The right result would be 0%. The rule fails because a node talks directly to only a few peers in 10 s.',
    },
  },
  'swim-at-scale': {
    system:
      'SWIM is a protocol that finds crashed nodes in a large cluster. Each node regularly pings (probes) one other node. A node that does not answer becomes a suspect, and is declared dead if it stays silent for a waiting time, the suspicion timeout.',
    setup:
      'A live node can be silent too, for example while it pauses for garbage collection. So a short timeout finds crashes sooner, but risks declaring live nodes dead. We compare seven settings. Six are fixed. The seventh comes from hearsay’s planner, a tool that is given a target for the detection time and the pause to tolerate, and simulates candidate settings to find one that fits.',
    plot: 'Mean time to detect a crash (s)',
    rows: [
      ['plain SWIM', 'sketch-detection-mean-s'],
      ['short timeout', 'yaml-3-periods-detection-mean-s'],
      ['long timeout', 'yaml-60-s-detection-mean-s'],
      ['scaled timeout', 'yaml-scaled-detection-mean-s'],
      ['memberlist', 'memberlist-detection-mean-s'],
      ['defaults', 'default-detection-mean-s'],
      ['planned', 'plan-detection-mean-s'],
    ],
    differences: {
      'yaml-3-periods-false-deaths':
        'A node that pauses for a few seconds cannot answer before so short a timeout ends.',
    },
  },
  consul: {
    system:
      'A service catalog, such as Consul, lists the running copies (instances) of each service, so that load balancers send requests only to healthy ones.',
    setup:
      'Here, gossip spreads the catalog among the machines (members) of a datacenter, and between datacenters. We compare it with a simple baseline, which tells three members about a new instance, and never forwards or removes that entry.',
    plot: 'Longest time until all load balancers know of a change (s)',
    rows: [
      ['new instance', 'visible-max-s'],
      ['failed health checks', 'service-removed-max-s'],
      ['unreachable machine', 'host-removed-max-s'],
      ['change in another datacenter', 'global-max-s'],
    ],
    differences: {
      'pool-removed-max-s':
        'An unreachable machine is removed only after it has missed a probe, it has not answered the suspicion in time, and that news has spread.',
    },
  },
  bitcoin: {
    system:
      'Bitcoin sends each new block of transactions to all nodes, although they already hold most of those transactions in their pool of pending transactions (the mempool).',
    setup:
      'A compact block lists short ids instead of the transactions, and a receiver fetches only the transactions that it lacks. The overlap is the share of a block’s transactions that a receiver already has.\nWe compare compact blocks with full blocks. We also simulate a spam storm, in which one node floods the network with transactions that pay no fee.',
    plot: 'What compact blocks save against full blocks (%)',
    rows: [
      ['block traffic', 'block-saved-share'],
      ['time to 90% of nodes', 'delay-saved-share'],
      ['all traffic', 'node-saved-share'],
    ],
    differences: {
      'transaction-last-s':
        'The time depends on a random delay that we assume before a node announces a transaction. The model also has far fewer nodes than the real network, but that may not explain the gap. In a separate run, going from 40 to 300 nodes added only half a second.',
      'block-saved-share': 'A receiver still downloads the short ids, and every transaction that it lacks.',
      'node-saved-share': 'Compact blocks shrink only the blocks. Every transaction must still be announced and sent.',
      'storm-saved-share':
        'The spammer’s neighbors must download the spam to see its fee, so the limit protects only the nodes behind them. In a small network, most nodes are its neighbors.',
    },
  },
  lightning: {
    system:
      'In the Lightning payment network, a payment travels along a route of channels, which are links between two nodes. The payer picks the route from its own map of all channels, which gossip keeps up to date. A route fails if the payer has not yet heard that one of its channels was disabled or raised its fee.',
    setup:
      'We compare two ways to spread such updates. With flooding, a node collects updates and forwards them to all its peers at a fixed interval. Lightning uses 60 s, and we also try 5 s. With reconciliation, two peers regularly compare their sets of updates, and send only what the other lacks.',
    plot: 'Mean delay of a channel update (s)',
    rows: [
      ['flooding every 60 s', 'staggered-mean-s'],
      ['flooding every 5 s', 'fast-flood-mean-s'],
      ['reconciliation', 'reconciled-mean-s'],
    ],
    differences: {
      'staggered-p95-s':
        'Each node holds an update for up to 60 s before it forwards it, and most updates pass through several nodes.',
    },
  },
  'object-repair': {
    system:
      'An S3-like object store keeps a copy of a bucket (a collection of files, called objects) in each region, and repairs the copies in the background. The run damages the copies: it makes objects vanish, corrupts them, deletes them and overwrites them, each in only one region. It also writes some objects in two regions at the same time.',
    setup:
      'Our design gives each object a version vector, which counts the writes of each region, and so shows without a clock which version is newer or whether two writes were concurrent. Checksums reveal corruption, and deletions are recorded. Two regions compare short summaries of their buckets to find the objects that differ. In the baseline, regions exchange a full listing of their objects, and copy the version with the latest timestamp.',
    plot: 'Wrong copies after the repair',
    rows: [
      ['our design', 'wrong-objects'],
      ['baseline', 'sketch-wrong-objects'],
    ],
    differences: {
      'saved-share': 'Each differing object adds bytes to a comparison, so the saving shrinks as more objects differ.',
    },
  },
  'ride-matching': {
    system:
      'An Uber-like service divides the map of a city into cells. Each cell belongs to one server, its owner, which tracks the drivers in that cell. To match a ride, the service searches for the drivers nearest to the pickup, and assigns one of them.',
    setup:
      'Our design searches neighboring cells too, splits busy cells into smaller ones, and moves cells to less busy servers. The baseline never changes its cells, and searches only the cell of the pickup. A search is correct if it gives the same result as a scan of the entire city. At the end, we cut the network between two halves of the servers (a partition).',
    plot: 'Drivers assigned twice',
    rows: [
      ['connected cluster', 'double-assignments'],
      ['during a partition', 'partition-double-assignments'],
    ],
    differences: {
      'matched-in-2-s-share':
        'A match fails if no free driver is near the pickup, so the share depends on the supply of drivers that we assume.',
      'routing-accuracy':
        'Servers briefly disagree about the owner of a cell while servers join or leave, or cells move.',
    },
  },
  ethereum: {
    system:
      'In an Ethereum-like blockchain, gossip spreads new blocks, and the votes that participants (validators) cast on them.',
    setup:
      'Each vote goes only to one group of nodes, called a subnet. A validator that votes for two different blocks at once is cheating, and a node that sees both votes publishes them as a proof.\nWe compare three ways to spread a block. In the baseline, each node sends the whole block to random peers. With "gossipsub", it sends the whole block to a small, stable set of neighbors. With "header-first", it sends those neighbors only the block’s short header, and a neighbor that lacks the block then fetches it.',
    plot: 'Traffic per node for one block, in copies of the block',
    rows: [
      ['baseline', 'sketch-copies'],
      ['gossipsub', 'gossipsub-copies'],
      ['header-first', 'header-first-copies'],
    ],
    differences: {
      'fork-rate-reduction':
        'The fork rate is roughly proportional to the time that a block travels. Header-first removes the duplicates, but a block must still cross the network hop by hop.',
      'bytes-saved-share':
        'We accept 50% to 70% as a match, so a larger saving also counts as a difference. The saving depends on the baseline, and ours sends each node about ten copies of a block.',
    },
  },
  messaging: {
    system:
      'A WhatsApp-like chat service faces a festival’s peak in traffic. Its phones often lose coverage, so a phone can be switched on and still be offline. Some phones stay switched off.',
    setup:
      'In our design, a message is accepted once two servers have stored it. They keep it until the recipient’s phone fetches it or it expires, and each message has an id. A busy server can forward a new message to another server, and the servers gossip their spare capacity to guide that choice. The baseline has no storage and no ids: the sender’s server and the recipient’s server each try to deliver five times, and then ask neighboring servers to try.',
    plot: 'Time within which 90% of the messages are accepted (ms)',
    rows: [
      ['no forwarding', 'home-acceptance-p90-ms'],
      ['to a random server', 'random-acceptance-p90-ms'],
      ['by gossiped capacity', 'gossip-acceptance-p90-ms'],
    ],
    differences: {
      'first-attempt-share':
        'The model’s rural phones have coverage only part of the time, so many first attempts find the phone offline.',
      'within-2-s-share':
        'A message waits until its sender has coverage, then for a busy server, and then until its recipient has coverage.',
    },
  },
  'regional-content': {
    system:
      'A ShareChat-like network spreads posts between servers in India’s states, and each server serves one language. A regional post is meant for the servers of its language, and a national post for all servers. A state that receives no national post at all is called starved.',
    setup:
      'A server spreads a post by offering it to other servers. With uniform gossip, it picks them at random. With "preference only", it mostly picks servers of its own language, but still forwards every post. Our design, gossip by language, has the same preference, and also does not forward regional posts in other languages. A share of its offers ignores the language, so that national posts can cross between languages.',
    plot: 'Servers that get a copy of a regional post (%)',
    rows: [
      ['uniform gossip', 'uniform-copies-percent'],
      ['preference only', 'weights-only-copies-percent'],
      ['gossip by language', 'weighted-copies-percent'],
    ],
    differences: {
      'copies-saved-percent':
        'The saving depends on how many servers share a language, because all of those need a copy.',
    },
  },
  'live-streaming': {
    system:
      'Viewers of a Hotstar-like live stream share the capacity of a mobile cell. Each viewer must choose a video quality, and with it a bitrate. If the bitrate exceeds the viewer’s download speed (throughput), the video stalls.',
    setup:
      'We compare three rules. A viewer that decides alone uses only its own throughput and buffer. A viewer that gossips makes the same choice, but steps down one quality level if the other viewers in its cell report too low a throughput. In the baseline, a viewer plays the highest quality that the mean of those reports allows.',
    plot: 'Time spent stalled (%)',
    rows: [
      ['gossip', 'gossip-rebuffering-percent'],
      ['alone, least cautious', 'alone-90-rebuffering-percent'],
      ['baseline', 'sketch-rebuffering-percent'],
      ['lowest quality', 'lowest-rebuffering-percent'],
    ],
    differences: {
      'sketch-extra-rebuffering-points': 'The mean ignores a viewer’s own link, so viewers with a weak signal stall.',
      'gossip-rebuffering-percent':
        'Reports from other viewers cannot prevent a stall when a viewer’s own signal drops.',
      'bitrate-saved-percent':
        'Gossip lowers the quality by one level at most, and every viewer still downloads its own stream.',
    },
  },
  'flash-sale': {
    system:
      'In a Flipkart-like flash sale, several servers (shops) must open at the same moment, although their clocks disagree. Together they must sell a fixed stock, and never sell more units than exist (oversell).',
    setup:
      'The stock is first divided by a forecast of each shop’s demand. Our shops estimate the differences between their clocks to get a common cluster time, and pass unsold stock to shops that run out. In the baseline, each shop keeps its share as a fixed quota. It is told how much time remains until the start, and checks that countdown every 100 ms.',
    plot: 'Shops that open within 100 ms of the announced time (%)',
    rows: [
      ['cluster time', 'on-time-share'],
      ['baseline countdown', 'sketch-on-time-share'],
      ['own clock', 'wall-clock-on-time-share'],
    ],
    differences: {
      'sketch-on-time-share': 'The countdown ignores the network delay, and a shop notices its end up to 100 ms late.',
    },
  },
  'contact-tracing': {
    system:
      'A contact tracing app, inspired by India’s Aarogya Setu, alerts people who have spent 15 minutes near people who are later diagnosed with a disease.',
    setup:
      'We call those people exposed.\nIn our design, each phone picks a secret key every day. It broadcasts a Bluetooth identifier (a beacon) that it derives from the key and changes every 10 minutes, and it records the beacons of nearby phones. After a diagnosis, the patient’s keys are published, so that other phones can recognize the patient’s beacons in their records. Usually a server delivers these keys. Here, phones pass them on when they meet.\nAn eavesdropper hears every beacon, and tries to follow a person by finding beacons that belong together. For comparison, a baseline computes each beacon from the user id, the time and a value that all phones know.',
    plot: 'Exposed people who were alerted without a server (%)',
    rows: [
      ['at most 4 h late', 'alerted-in-4-h-share'],
      ['by the end of the run', 'alerted-offline-share'],
    ],
    differences: {
      'alerted-in-4-h-share':
        'Without a server, keys move only when people meet, and some exposed people meet a phone that has the key late or never.',
    },
  },
  'multi-region': {
    system:
      'Servers in several regions cache the rows of one database. When a row changes, every server must be told, or it keeps answering reads with the old (stale) row.',
    setup:
      'We compare four designs. The first is hearsay’s cache, which sends each region one notice to drop the row (an invalidation), and passes it on inside the region. The second is a replicated store, which sends the new row itself to every server. The third is a topic, a publish/subscribe channel that carries the invalidation to every server without regard to regions. The fourth is the baseline: the writer sends the invalidation to three random servers, and each receiver has a 70% chance of forwarding it to three more.',
    plot: 'Servers that know of a change after 200 ms (%)',
    rows: [
      ['hearsay’s cache', 'cache-in-200-ms-percent'],
      ['replicated store', 'store-in-200-ms-percent'],
      ['topic', 'topic-in-200-ms-percent'],
      ['baseline', 'sketch-in-200-ms-percent'],
    ],
    differences: {
      'sketch-in-200-ms-percent':
        'Random forwarding crosses between distant regions several times, and misses some servers altogether.',
      'sketch-reached-percent': 'Forwarding stops at random, and nothing repairs a missed invalidation.',
      'cache-loads-saved-percent':
        'A cache saves a database read only when a row is read again. The caches start empty, so in a short run most reads are the first of their row on that server.',
      'sketch-traffic-percent':
        'The share depends on the size of the rows and the rate of writes, which we had to assume.',
    },
  },
  byzantine: {
    system: 'In a payment network, some members are attackers, and the honest members must exclude (quarantine) them.',
    setup:
      'An attacker tells one of two kinds of lie. In a double spend, it signs two payments with the same money, and sends each to a different half of the network. In a forgery, it alters another member’s payment. The lie rate is the share of an attacker’s payments that are lies.\nWe compare hearsay’s defenses with a point system. In that system, a member starts with 50 points, and gains 1 for each valid payment. It loses 5 for a double spend and 10 for a forgery, and is quarantined below 10. A system does better if it quarantines more attackers, or the same number sooner.',
    plot: 'Number of lie rates at which each system did better than the other',
    rows: [
      ['double spends: hearsay', 'conflict-better-rates'],
      ['double spends: point system', 'points-conflict-better-rates'],
      ['forgeries: hearsay', 'forgery-better-rates'],
      ['forgeries: point system', 'points-forgery-better-rates'],
    ],
    differences: {
      'points-conflict-quarantined-share':
        'Valid payments earn points, so an attacker that lies rarely keeps a high score. The answer above gives the results at the other lie rates.',
      'points-conflict-remaining-share':
        'The point system stops an attacker only when its points run out, and valid payments earn them back.',
    },
  },
}
