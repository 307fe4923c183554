import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { type Answer, AUTHORITATIVE_ANSWER, decode, encode } from 'dns-packet'

/** A DNS server that serves the records a test sets and returns NXDOMAIN for all other names. */
export class DnsServer implements AsyncDisposable {
  /** The answer records, by name. */
  readonly records: Map<string, readonly Answer[]> = new Map()
  /** Whether queries are dropped. */
  isMute = false
  /** Whether all queries get SERVFAIL. */
  isFailing = false
  delayMs = 0
  readonly #socket: Socket

  private constructor(socket: Socket) {
    this.#socket = socket
    socket.on('message', (message, { address, port }) => {
      if (this.isMute) return
      const send = (): void => socket.send(this.#respond(message), port, address)
      if (this.delayMs === 0) return send()
      const timer = setTimeout(send, this.delayMs)
      socket.once('close', () => clearTimeout(timer))
    })
  }

  static async start(port = 0, host = '127.0.0.1'): Promise<DnsServer> {
    const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4')
    socket.bind(port, host)
    await once(socket, 'listening')
    return new DnsServer(socket)
  }

  /** The address in the format of `dns.setServers()`. */
  get address(): string {
    return `127.0.0.1:${this.#socket.address().port}`
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#socket.close()
    await once(this.#socket, 'close')
  }

  #respond(message: Buffer): Buffer {
    const { id = 0, questions = [] } = decode(message)
    const answers = this.records.get(questions[0]?.name ?? '')
    const isMissing = answers === undefined
    const ofType = answers?.filter(({ type }) => type === questions[0]?.type)
    return encode({
      id,
      type: 'response',
      flags: AUTHORITATIVE_ANSWER | (this.isFailing ? 2 : isMissing ? 3 : 0),
      questions,
      answers: ofType,
    })
  }
}
