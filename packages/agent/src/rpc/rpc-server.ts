import { createServer, type Server, type Socket } from 'node:net'
import { formatHostPort } from 'hearsay-common'
import type { AgentAccess } from '../access/agent-access.ts'
import { ClientConnection, logEvictions, type OnEvicted } from '../clients/client-connection.ts'
import type { RpcInfo } from '../http/responses.ts'
import { checkListenAddress, listenError } from '../listen-address.ts'
import type { RpcTarget } from './command.ts'
import { RpcSession } from './rpc-session.ts'

/** Serves Serf's RPC protocol (MessagePack over TCP), which the `serf` CLI uses. */
export class RpcServer {
  readonly #server: Server
  readonly #sockets = new Set<Socket>()
  #address = ''
  #rejected = 0
  #lost = 0

  constructor(agent: RpcTarget, access: AgentAccess) {
    const onLost = (records: number): void => void (this.#lost += records)
    const log = logEvictions(agent.log)
    const onEvicted: OnEvicted = (reason, client) => {
      this.#rejected++
      log(reason, client)
    }
    this.#server = createServer((socket) => {
      const connection = new ClientConnection(socket, onEvicted)
      this.#sockets.add(socket)
      socket.once('close', () => this.#sockets.delete(socket))
      void new RpcSession(socket, { agent, access, connection, onLost }).serve()
    })
  }

  /** The bound address and the server's counters. */
  get info(): RpcInfo {
    return { address: this.#address, clients: this.#sockets.size, rejected: this.#rejected, lost: this.#lost }
  }

  /** @throws HearsayError ERR_BAD_ADDRESS or ERR_PORT_IN_USE */
  async listen(address: string): Promise<void> {
    const { host, port } = checkListenAddress('rpc', address, true)
    await new Promise<void>((resolve, reject) => {
      this.#server.once('error', (error) => reject(listenError('rpc', address, error)))
      this.#server.listen({ host, port, exclusive: true }, resolve)
    })
    const bound = this.#server.address()
    this.#address = bound === null || typeof bound === 'string' ? address : formatHostPort(bound.address, bound.port)
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
    if (this.#server.listening) await new Promise<void>((resolve) => this.#server.close(() => resolve()))
  }
}
