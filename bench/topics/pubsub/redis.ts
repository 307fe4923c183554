import { Redis } from 'ioredis'
import { PeerServer } from '../../../test/support/peer-server.ts'
import { type Contestant, type OnDelivery, TOPIC } from './contestant.ts'

/**
 * Starts a Redis server and connects `count` clients. Each needs two connections, because a subscriber cannot publish.
 */
export async function startRedis(count: number, onDelivery: OnDelivery): Promise<Contestant> {
  const server = await PeerServer.start('redis-server')
  const url = `redis://${server.address}`
  const subscribers = Array.from({ length: count }, () => new Redis(url))
  const publishers = Array.from({ length: count }, () => new Redis(url))
  for (const [i, subscriber] of subscribers.entries()) {
    await subscriber.subscribe(TOPIC)
    subscriber.on('messageBuffer', (_channel: Buffer, payload: Buffer) => onDelivery(i, payload))
  }
  return {
    serverPid: server.pid,
    publish: (from, payload) => (publishers[from] as Redis).publish(TOPIC, payload),
    async [Symbol.asyncDispose]() {
      for (const client of [...subscribers, ...publishers]) client.disconnect()
      await server.kill()
    },
  }
}
