import { connect } from '@nats-io/transport-node'
import { Redis, type RedisOptions } from 'ioredis'
import { createNode } from '../../../packages/hearsay/src/index.ts'
import { HOSTS } from '../../support/delayed-link.ts'
import { openMesh } from './mesh.ts'

/** The ways in which the processes exchange messages. Only hearsay and Redis Streams retain them. */
export type ClientName = 'hearsay' | 'redis' | 'redis-pipelined' | 'redis-streams-tls' | 'nats' | 'floor'

/** The target of a process's connection. */
export interface Endpoint {
  /** The broker, or else the processes that were started earlier. */
  readonly addresses: readonly string[]
  /** The certificate of the authority that has signed the broker's. */
  readonly ca?: string | undefined
}

/** Payloads are either bytes or strings, for both the publisher and its subscribers. */
export type Payload = Uint8Array | string

/** One process's access to the topics. */
export interface Client {
  /** The address that later processes connect to, if there is no broker. */
  readonly address: string
  subscribe(topic: string, isText: boolean, onMessage: (payload: Payload) => void): Promise<unknown>
  /** Returns a function that publishes on a topic. */
  publisher(topic: string): (payload: Buffer | string) => unknown
}

type StreamEntries = [topic: Buffer, entries: [id: Buffer, fields: Buffer[]][]][]

/** About a minute's worth at the highest rate, which is what hearsay retains. */
const RETAINED_MESSAGES = 60_000

/** Connects to a broker, or to the other processes. */
export const CLIENTS: Readonly<Record<ClientName, (endpoint: Endpoint) => Promise<Client>>> = {
  hearsay: ({ addresses }) => openHearsay(addresses[0]),
  redis: async ({ addresses: [address = ''] }) => openRedis(address, {}),
  'redis-pipelined': async ({ addresses: [address = ''] }) => openRedis(address, { enableAutoPipelining: true }),
  'redis-streams-tls': async ({ addresses: [address = ''], ca }) => openStreams(address, ca),
  nats: ({ addresses: [address = ''] }) => openNats(address),
  floor: ({ addresses }) => openMesh(addresses),
}

async function openHearsay(address: string | undefined): Promise<Client> {
  const key = new Uint8Array(32).fill(1)
  const node = await createNode({
    name: `n${process.pid}`,
    bind: `${HOSTS.local}:0`,
    advertise: HOSTS.remote,
    key,
    join: address ?? [],
  })
  await node.ready()
  return {
    address: node.address,
    subscribe: (topic, isText, onMessage) =>
      node
        .topic(topic)
        .on('message', (message) => onMessage(isText ? message.text : message.payload))
        .ready(),
    publisher(name) {
      const topic = node.topic(name)
      return (payload) => topic.publish(payload)
    },
  }
}

/**
 * Commands are always pipelined, because the publisher does not await them. With `enableAutoPipelining`, which is off by
 * default, ioredis also combines the commands of one event loop turn into one write.
 */
function openRedis(address: string, options: Pick<RedisOptions, 'enableAutoPipelining'>): Client {
  const redis = new Redis(`redis://${address}`, options)
  return {
    address,
    subscribe(topic, isText, onMessage) {
      const subscriber = redis.duplicate() // one connection per topic, so that bytes are never also decoded as text
      if (isText) subscriber.on('message', (_topic: string, text: string) => onMessage(text))
      else subscriber.on('messageBuffer', (_topic: Buffer, bytes: Buffer) => onMessage(bytes))
      return subscriber.subscribe(topic)
    },
    publisher: (topic) => (payload) => redis.publish(topic, payload),
  }
}

/** The rival with hearsay's guarantees: it encrypts, keeps the order, and retains messages for a reader that falls behind. */
function openStreams(address: string, ca: string | undefined): Client {
  const redis = new Redis(`redis://${address}`, { tls: { ca, servername: 'agent.example' } })
  const follow = async (reader: Redis, topic: string, onMessage: (payload: Buffer) => void): Promise<never> => {
    for (let last: string | Buffer = '0'; ; ) {
      const streams: StreamEntries | null = await reader.xreadBuffer('BLOCK', 0, 'STREAMS', topic, last)
      for (const [id, [, payload]] of streams?.[0]?.[1] ?? []) {
        last = id
        onMessage(payload as Buffer)
      }
    }
  }
  return {
    address,
    subscribe(topic, isText, onMessage) {
      const reader = redis.duplicate()
      const connected = reader.ping()
      void follow(reader, topic, (payload) => onMessage(isText ? payload.toString() : payload))
      return connected
    },
    publisher: (topic) => (payload) => redis.xadd(topic, 'MAXLEN', '~', RETAINED_MESSAGES, '*', 'payload', payload),
  }
}

async function openNats(address: string): Promise<Client> {
  const nats = await connect({ servers: address })
  return {
    address,
    subscribe(topic, isText, onMessage) {
      nats.subscribe(topic, { callback: (_error, message) => onMessage(isText ? message.string() : message.data) })
      return nats.flush()
    },
    publisher: (topic) => (payload) => nats.publish(topic, payload),
  }
}
