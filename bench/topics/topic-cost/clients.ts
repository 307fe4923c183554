import { connect } from '@nats-io/transport-node'
import { Redis } from 'ioredis'
import { createNode } from '../../../packages/hearsay/src/index.ts'

/** The ways in which the processes exchange messages. Only hearsay encrypts and retains them. */
export type ClientName = 'hearsay' | 'redis' | 'redis-pipelined' | 'nats'

/** Payloads are either bytes or strings, for both the publisher and its subscribers. */
export type Payload = Uint8Array | string

/** One process's access to the topics. */
export interface Client {
  /** The address that the next process connects to. */
  readonly address: string
  subscribe(topic: string, isText: boolean, onMessage: (payload: Payload) => void): Promise<unknown>
  /** Returns a function that publishes on a topic. */
  publisher(topic: string): (payload: Buffer | string) => unknown
}

/** Connects to a broker, or joins a hearsay node. The first hearsay node has no address to join. */
export const CLIENTS: Readonly<Record<ClientName, (address: string | undefined) => Promise<Client>>> = {
  hearsay: openHearsay,
  redis: async (address = '') => openRedis(address, false),
  'redis-pipelined': async (address = '') => openRedis(address, true),
  nats: (address = '') => openNats(address),
}

async function openHearsay(address: string | undefined): Promise<Client> {
  const key = new Uint8Array(32).fill(1)
  const node = await createNode({ name: `n${process.pid}`, bind: '127.0.0.1:0', key, join: address ?? [] })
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
function openRedis(address: string, enableAutoPipelining: boolean): Client {
  const redis = new Redis(`redis://${address}`, { enableAutoPipelining })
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
