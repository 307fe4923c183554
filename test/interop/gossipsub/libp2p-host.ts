import type { GossipSub as TheirGossipSub } from '@libp2p/gossipsub'
import type { Libp2p } from 'libp2p'

/** A libp2p node with libp2p's own GossipSub. */
export type GossipHost = Libp2p<{ pubsub: TheirGossipSub }>

/** Starts a local libp2p node with TCP, Noise and Yamux, from the 32-byte seed of its Ed25519 key. */
export async function startHost(seed: Uint8Array): Promise<Libp2p> {
  return (await hostParts()).start(seed, {})
}

/** Like {@link startHost}, with libp2p's GossipSub in its default configuration, including signatures. */
export async function startGossipHost(seed: Uint8Array): Promise<GossipHost> {
  const { start } = await hostParts()
  const { gossipsub } = await import('@libp2p/gossipsub')
  return (await start(seed, { pubsub: gossipsub() })) as GossipHost
}

/** Long timeouts, so that connecting succeeds on a busy machine. */
const TIMEOUTS = {
  dialTimeout: 60_000,
  addressDialTimeout: 60_000,
  inboundUpgradeTimeout: 60_000,
  outboundStreamProtocolNegotiationTimeout: 60_000,
  inboundStreamProtocolNegotiationTimeout: 60_000,
}

async function hostParts(): Promise<{ start: (seed: Uint8Array, services: object) => Promise<Libp2p> }> {
  const [{ createLibp2p }, { tcp }, { noise }, { yamux }, { identify }, { generateKeyPairFromSeed }] =
    await Promise.all([
      import('libp2p'),
      import('@libp2p/tcp'),
      import('@libp2p/noise'),
      import('@libp2p/yamux'),
      import('@libp2p/identify'),
      import('@libp2p/crypto/keys'),
    ])
  const start = async (seed: Uint8Array, services: object): Promise<Libp2p> =>
    createLibp2p({
      privateKey: await generateKeyPairFromSeed('Ed25519', seed),
      addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
      transports: [tcp()],
      connectionEncrypters: [noise()],
      streamMuxers: [yamux()],
      connectionMonitor: { enabled: false }, // a busy machine must not cause disconnects
      connectionManager: TIMEOUTS,
      services: { identify: identify(), ...services },
    })
  return { start }
}
