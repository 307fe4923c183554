import { type GossipSub, gossipsub } from '@libp2p/gossipsub'
import { identify } from '@libp2p/identify'
import { noise } from '@libp2p/noise'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { randomInt, Rng } from 'hearsay-common'
import { createLibp2p, type Libp2p } from 'libp2p'
import { waitUntil } from '../../../test/support/wait-until.ts'
import { type Contestant, type OnDelivery, TOPIC } from './contestant.ts'
import { readId } from './load.ts'

type Host = Libp2p<{ pubsub: GossipSub }>

/** The number of connections that each node dials. It accepts about as many. */
const DIALS = 5
/** GossipSub's minimum mesh degree (D_lo). */
const MIN_MESH_SIZE = 4

/** A count of received messages, including duplicates. */
interface Copies {
  count: number
}

/**
 * Starts js-libp2p nodes with GossipSub tuned for speed: no signatures unless `isSigned`, and cheap message ids. The IP colocation
 * penalty is off because all nodes share one address.
 */
export async function startLibp2p(count: number, onDelivery: OnDelivery, isSigned = false): Promise<Contestant> {
  const copies: Copies = { count: 0 }
  const hosts = await Promise.all(Array.from({ length: count }, () => startHost(copies, count, isSigned)))
  for (const [i, { services }] of hosts.entries()) {
    services.pubsub.addEventListener('message', ({ detail }) => onDelivery(i, detail.data))
    services.pubsub.subscribe(TOPIC)
  }
  await connectAll(hosts)
  const minMeshSize = Math.min(MIN_MESH_SIZE, count - 1)
  await waitUntil('every node has a mesh', () => hosts.every((host) => meshSize(host) >= minMeshSize))
  return {
    publish: (from, payload) => (hosts[from] as Host).services.pubsub.publish(TOPIC, payload),
    copies: () => copies.count,
    async kill(node) {
      await hosts[node]?.stop()
    },
    async [Symbol.asyncDispose]() {
      for (const host of hosts) await host.stop()
    },
  }
}

function startHost(copies: Copies, count: number, isSigned: boolean): Promise<Host> {
  const pubsub = gossipsub({
    emitSelf: true,
    scoreParams: { IPColocationFactorWeight: 0 },
    globalSignaturePolicy: isSigned ? 'StrictSign' : 'StrictNoSign',
    msgIdFn: ({ data }) => data.subarray(0, 4),
    // Called first for every received copy.
    fastMsgIdFn({ data }) {
      copies.count++
      return readId(data as Uint8Array)
    },
  })
  return createLibp2p({
    addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
    connectionManager: { inboundConnectionThreshold: count }, // per second per address, and all nodes share one address
    connectionMonitor: { enabled: false }, // on a busy machine a late response is no reason to disconnect
    services: { identify: identify(), pubsub },
  })
}

/** Connects each node to the next, which keeps the graph connected, and to a few random nodes. */
async function connectAll(hosts: readonly Host[]): Promise<void> {
  const rng = new Rng(1)
  for (const [i, host] of hosts.entries()) {
    for (let k = 0; k < DIALS; k++) {
      const other = hosts[k === 0 ? (i + 1) % hosts.length : randomInt(() => rng.next(), hosts.length)] as Host
      if (other !== host) await host.dial(other.getMultiaddrs())
    }
  }
}

/** `getMeshPeers` exists on the GossipSub class but is missing from its interface. */
function meshSize({ services }: Host): number {
  return (services.pubsub as unknown as { getMeshPeers(topic: string): string[] }).getMeshPeers(TOPIC).length
}
