import { createServer, type Server, type Socket } from 'node:net'
import { formatHostPort } from '../../../hearsay/src/base/ip.ts'
import { checkListenAddress, listenError } from '../listen-address.ts'
import type { RpcAnswer } from '../http/shapes.ts'
import type { RpcTarget } from './command.ts'
import { RpcSession } from './rpc-session.ts'

/** Clients at once; whoever comes beyond is sent away. Our choice. */
const MAX_CLIENTS = 256

/** Answers Serf's command line, and whatever else speaks its protocol: msgpack over TCP. */
export class RpcServer {
  readonly #server: Server
  readonly #sockets = new Set<Socket>()
  #address = ''
  #refused = 0
  #lost = 0

  /** @param key what clients must know; undefined if they need not know anything */
  constructor(agent: RpcTarget, key: string | undefined) {
    const onLost = (records: number): void => void (this.#lost += records)
    this.#server = createServer((socket) => {
      this.#sockets.add(socket)
      socket.once('close', () => this.#sockets.delete(socket))
      void new RpcSession(socket, { agent, key, onLost }).serve()
    })
    this.#server.maxConnections = MAX_CLIENTS
    this.#server.on('drop', () => this.#refused++)
  }

  /** Where it listens, and how it does. */
  get info(): RpcAnswer {
    return { address: this.#address, clients: this.#sockets.size, refused: this.#refused, lost: this.#lost }
  }

  /** @throws HearsayError ERR_BAD_ADDRESS, ERR_INSECURE_BIND or ERR_PORT_IN_USE */
  async listen(address: string, isInsecureAllowed: boolean): Promise<void> {
    const { host, port } = checkListenAddress('rpc', address, isInsecureAllowed)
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
