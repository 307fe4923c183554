import { connect, type NatsConnection } from '@nats-io/transport-node'
import { PeerServer } from '../../../test/support/peer-server.ts'
import { type Contestant, type OnDelivery, TOPIC } from './contestant.ts'

/** Starts a NATS server and connects `count` clients. */
export async function startNats(count: number, onDelivery: OnDelivery): Promise<Contestant> {
  const server = await PeerServer.start('nats-server')
  const open = async (_: unknown, i: number): Promise<NatsConnection> => {
    const client = await connect({ servers: server.address })
    client.subscribe(TOPIC, { callback: (_error, { data }) => onDelivery(i, data) })
    await client.flush()
    return client
  }
  const clients = await Promise.all(Array.from({ length: count }, open))
  return {
    serverPid: server.pid,
    async publish(from, payload) {
      ;(clients[from] as NatsConnection).publish(TOPIC, payload)
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(clients.map((client) => client.close()))
      await server.kill()
    },
  }
}
