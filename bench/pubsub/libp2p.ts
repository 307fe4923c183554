import { type GossipSub, gossipsub } from '@libp2p/gossipsub'
import { identify } from '@libp2p/identify'
import { noise } from '@libp2p/noise'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { createLibp2p, type Libp2p } from 'libp2p'
import { below, Rng } from '../../packages/hearsay/src/base/rng.ts'
import { waitUntil } from '../../test/support/wait-until.ts'
import { type Contestant, type OnDelivery, TOPIC } from './contestant.ts'
import { readId } from './load.ts'

type Host = Libp2p<{ pubsub: GossipSub }>

/** Connections that each node opens; as many again are opened to it. */
const DIALS = 5
/** GossipSub's least degree (D_lo). */
const MESH_LEAST = 4

/** Messages that came, each as often as it did. */
interface Copies {
  count: number
}

/**
 * js-libp2p's nodes with GossipSub, set to be quick: no signatures, and numbers of messages that cost nothing. The penalty
 * on nodes that share an address is off, since here all do.
 */
export async function startLibp2p(count: number, onDelivery: OnDelivery): Promise<Contestant> {
  const copies: Copies = { count: 0 }
  const hosts = await Promise.all(Array.from({ length: count }, () => startHost(copies, count)))
  for (const [i, { services }] of hosts.entries()) {
    services.pubsub.addEventListener('message', ({ detail }) => onDelivery(i, detail.data))
    services.pubsub.subscribe(TOPIC)
  }
  await connectAll(hosts)
  const least = Math.min(MESH_LEAST, count - 1)
  await waitUntil('every mesh is there', () => hosts.every((host) => meshSize(host) >= least))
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

function startHost(copies: Copies, count: number): Promise<Host> {
  const pubsub = gossipsub({
    emitSelf: true,
    scoreParams: { IPColocationFactorWeight: 0 },
    globalSignaturePolicy: 'StrictNoSign',
    msgIdFn: ({ data }) => data.subarray(0, 4),
    // asked for every copy, before anything else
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
    connectionManager: { inboundConnectionThreshold: count }, // a second, from one address: here that is all of them
    connectionMonitor: { enabled: false }, // on a busy machine a late answer is no reason to hang up
    services: { identify: identify(), pubsub },
  })
}

/** Each node to the next, so that all hang together, and to some by chance. */
async function connectAll(hosts: readonly Host[]): Promise<void> {
  const rng = new Rng(1)
  for (const [i, host] of hosts.entries()) {
    for (let k = 0; k < DIALS; k++) {
      const other = hosts[k === 0 ? (i + 1) % hosts.length : below(() => rng.next(), hosts.length)] as Host
      if (other !== host) await host.dial(other.getMultiaddrs())
    }
  }
}

/** Their interface leaves it out, their class has it. */
function meshSize({ services }: Host): number {
  return (services.pubsub as unknown as { getMeshPeers(topic: string): string[] }).getMeshPeers(TOPIC).length
}
