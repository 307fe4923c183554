import { isIPv6 } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Answer, SrvAnswer } from 'dns-packet'
import type { MulticastDNS, ResponsePacket } from 'multicast-dns'
import type { HostPort } from '../address.ts'
import { HearsayError } from '../errors.ts'
import { discoveryError } from './discovery-error.ts'
import type { SeedSource } from './seed-source.ts'

/** How long answers are waited for, ms: RFC 6762 lets neighbours take half a second. */
const ANSWER_MS = 700
/** For how long others may remember an answer, s, as RFC 6762 has it for hosts. */
const TTL_S = 120
const EVERYWHERE = ['0.0.0.0', '::']

/**
 * Nodes on the same network that look for the same name, by multicast DNS (RFC 6762). Each says where it is in SRV records
 * of `NAME._hearsay._udp.local`.
 */
export class MulticastNeighbours implements SeedSource {
  readonly text: string
  readonly #name: string
  #self: HostPort | undefined
  #socket: Promise<MulticastDNS> | undefined
  #isClosed = false

  /** @throws HearsayError ERR_BAD_ADDRESS for a name that DNS cannot have */
  constructor(name: string) {
    if (!/^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/i.test(name)) {
      throw new HearsayError('ERR_BAD_ADDRESS', `mdns:${name} needs a name of letters, digits and "-", 63 at most`)
    }
    this.text = `mdns:${name}`
    this.#name = `${name}._hearsay._udp.local`
  }

  announce(self: HostPort): void {
    this.#self = self
    this.#opened().catch(() => {}) // told when somebody is looked for
  }

  async find(): Promise<readonly HostPort[]> {
    try {
      const socket = await this.#opened()
      const found = new Map<string, HostPort>()
      const onResponse = (response: ResponsePacket): void => {
        for (const host of this.#hostsIn(response)) found.set(`${host.host} ${host.port}`, host)
      }
      socket.on('response', onResponse)
      socket.query({ questions: [{ name: this.#name, type: 'SRV' }] })
      await sleep(ANSWER_MS)
      socket.off('response', onResponse)
      return [...found.values()]
    } catch (error) {
      throw discoveryError(this.text, error, 'see whether another program holds UDP port 5353 for itself')
    }
  }

  close(): void {
    this.#isClosed = true
    void this.#socket?.then(
      (socket) => socket.destroy(),
      () => {},
    )
  }

  #opened(): Promise<MulticastDNS> {
    this.#socket ??= this.#open()
    return this.#socket
  }

  async #open(): Promise<MulticastDNS> {
    const { default: openSocket } = await import('multicast-dns')
    if (this.#isClosed) throw new Error('the node was closed')
    const { host = '' } = this.#self ?? {}
    const where = EVERYWHERE.includes(host) || isIPv6(host) || host === '' ? {} : { interface: host }
    const socket = openSocket({ ...where, bind: '0.0.0.0' })
    socket.on('query', ({ questions = [] }) => {
      if (questions.some(({ name, type }) => name === this.#name && ['SRV', 'ANY'].includes(type))) this.#answer(socket)
    })
    socket.on('warning', () => {}) // packets of others that cannot be read
    await new Promise<void>((resolve, reject) => {
      socket.once('ready', resolve)
      socket.once('error', reject)
    })
    socket.on('error', () => {})
    return socket
  }

  #answer(socket: MulticastDNS): void {
    if (this.#self === undefined) return
    const { host, port } = this.#self
    const target = `${host.replaceAll(/[.:]/g, '-')}.local`
    const address = { name: target, type: isIPv6(host) ? 'AAAA' : 'A', ttl: TTL_S, data: host } as const
    const answers = [{ name: this.#name, type: 'SRV', ttl: TTL_S, data: { port, target } }] as const
    socket.respond({ answers: [...answers], additionals: [address] })
  }

  /** Others than this node. */
  #hostsIn({ answers = [], additionals = [] }: ResponsePacket): HostPort[] {
    const all: readonly Answer[] = [...answers, ...additionals]
    return all
      .filter((answer): answer is SrvAnswer => answer.type === 'SRV' && answer.name === this.#name)
      .flatMap(({ data: { port, target } }) =>
        all
          .flatMap((one) => ((one.type === 'A' || one.type === 'AAAA') && one.name === target ? one.data : []))
          .map((host) => ({ host, port })),
      )
      .filter(({ host, port }) => host !== this.#self?.host || port !== this.#self.port)
  }
}
