import { createSocket, type RemoteInfo, type Socket as UdpSocket } from 'node:dgram'
import { once } from 'node:events'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import type { Finding, Logger } from 'hearsay'
import { errorMessage, formatHostPort, isLoopback, parseIp } from 'hearsay-common'
import { ClientConnection, logEvictions, type OnEvicted } from '../clients/client-connection.ts'
import { checkListenAddress, listenError } from '../listen-address.ts'
import type { DnsSettings } from './dns-options.ts'
import { type Answer, decodeQuery, type DnsStatus, encodeResponse, MAX_MESSAGE_BYTES, type Query } from './message.ts'
import { TYPE } from './records.ts'
import { Recursors } from './recursors.ts'
import { Resolver, type ResolverSources } from './resolver.ts'
import { serveConnection } from './tcp-session.ts'
import { PUBLIC_UDP_BYTES, UdpLimits } from './udp-limits.ts'

/** The counters of a {@link DnsServer}. */
export interface DnsStats {
  readonly responses: Record<'udp' | 'tcp', Partial<Record<DnsStatus, number>>>
  /** The number of responses that omitted records for lack of space. */
  truncated: number
  /** The number of UDP queries that exceeded the rate limit. Their clients were asked to retry over TCP. */
  rateLimited: number
  /**
   * The number of drops, by reason. `not_a_query` counts packets that were not valid queries. `send_failed` counts
   * responses that could not be sent. `too_many_connections` counts connections that were closed to make room for new
   * ones.
   */
  readonly dropped: Record<'not_a_query' | 'send_failed' | 'too_many_connections', number>
}

const MIN_UDP_BYTES = 512
const BIND_ATTEMPTS = 10
/** A dummy answer that is always sent with the TC (truncated) flag, which makes the client retry over TCP. */
const RETRY_OVER_TCP: Answer = {
  status: 'NOERROR',
  answers: [{ name: undefined, type: 'TXT', ttl: 0, text: '', data: new Uint8Array(0) }],
}

/** Serves the catalog over DNS. UDP and TCP use the same port number. */
export class DnsServer {
  readonly resolver: Resolver
  readonly stats: DnsStats = {
    responses: { udp: {}, tcp: {} },
    truncated: 0,
    rateLimited: 0,
    dropped: { not_a_query: 0, send_failed: 0, too_many_connections: 0 },
  }
  readonly #settings: DnsSettings
  readonly #logger: Logger | undefined
  readonly #recursors: Recursors | undefined
  readonly #limits: UdpLimits
  readonly #onEvicted: OnEvicted
  readonly #connections = new Set<Socket>()
  #listeners: { readonly udp: UdpSocket; readonly tcp: Server } | undefined
  #address: string | undefined

  constructor(sources: ResolverSources, settings: DnsSettings, logger?: Logger) {
    this.#recursors = settings.recursors.length > 0 ? new Recursors(settings, logger) : undefined
    this.resolver = new Resolver({ ...sources, recursors: this.#recursors }, settings)
    this.#settings = settings
    this.#logger = logger
    this.#limits = new UdpLimits(settings.rateLimit)
    const log = logEvictions(logger)
    this.#onEvicted = (reason, client) => {
      this.stats.dropped.too_many_connections++
      log(reason, client)
    }
  }

  /** The DNS domain that the server answers for, such as `consul`. */
  get domain(): string {
    return this.#settings.domain
  }

  /** The bound `host:port`, or undefined if the server is not listening. */
  get address(): string | undefined {
    return this.#address
  }

  /**
   * Starts listening. Does nothing if the settings have no address. @throws HearsayError ERR_BAD_ADDRESS or
   * ERR_PORT_IN_USE
   */
  async listen(): Promise<void> {
    const { address } = this.#settings
    if (address === false) return
    const { host, port } = checkListenAddress('dns', address, true)
    const ip = host === 'localhost' ? '127.0.0.1' : host
    for (let attempt = 1; this.#address === undefined; attempt++) {
      await this.#bind(ip, port).catch(async (error: unknown) => {
        await this.close()
        // A port that was free for TCP may be taken for UDP.
        if (port !== 0 || attempt === BIND_ATTEMPTS) throw listenError('dns', address, error)
      })
    }
    if (!isLoopback(parseIp(ip) as Uint8Array))
      this.#logger?.warn(
        { address },
        'DNS has no authentication: anyone who can reach it can look up nodes and services',
      )
  }

  findings(): Finding[] {
    return this.#recursors?.findings() ?? []
  }

  async close(): Promise<void> {
    const { udp, tcp } = this.#listeners ?? {}
    this.#listeners = undefined
    this.#recursors?.cancel()
    for (const socket of this.#connections) socket.destroy()
    await Promise.all([udp && once(udp.close(), 'close'), tcp?.listening && once(tcp.close(), 'close')])
  }

  async #bind(host: string, port: number): Promise<void> {
    const family = host.includes(':') ? 6 : 4
    // The default lookup takes a turn of the event loop for each response, even for a numeric address.
    const udp = createSocket({ type: `udp${family}`, lookup: (ip, _options, done) => done(null, ip, family) })
    const tcp = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => this.#accept(socket))
    this.#listeners = { udp, tcp }
    await once(tcp.listen({ host, port, exclusive: true }), 'listening')
    const bound = tcp.address() as AddressInfo
    const listening = once(udp, 'listening')
    udp.on('message', (packet, source) => this.#onDatagram(udp, packet, source))
    udp.bind({ address: host, port: bound.port, exclusive: true })
    await listening
    const warn = (error: Error): void => this.#logger?.warn({ reason: error.message }, 'DNS socket error')
    udp.on('error', warn)
    tcp.on('error', warn)
    this.#address = formatHostPort(bound.address, bound.port)
  }

  #onDatagram(udp: UdpSocket, packet: Buffer, source: RemoteInfo): void {
    const response = this.#respond(packet, source)
    const send = (bytes: Buffer): void => {
      try {
        udp.send(bytes, source.port, source.address)
      } catch {
        this.stats.dropped.send_failed++ // the source port is 0, or the server has closed
      }
    }
    if (response instanceof Promise) void response.then(send)
    else if (response !== undefined) send(response)
  }

  #accept(socket: Socket): void {
    const connection = new ClientConnection(socket, this.#onEvicted)
    this.#connections.add(socket)
    socket.once('close', () => this.#connections.delete(socket))
    void serveConnection(socket, connection, (message) => this.#respond(message, connection.client))
  }

  /**
   * Builds the response to a packet.
   * @param client - The source of a datagram, or the name of a TCP client.
   */
  #respond(packet: Buffer, client: RemoteInfo | string): Buffer | Promise<Buffer> | undefined {
    const query = decodeQuery(packet)
    const udp = typeof client === 'string' ? undefined : client
    const isMalformed = query?.error === 'FORMERR' || query?.error === 'NOTIMP'
    if (query === undefined || (udp && isMalformed && !this.#limits.admitMalformed(udp.address, udp.port)))
      return void this.stats.dropped.not_a_query++
    const udpBytes = udp && this.#limits.admit(udp.address)
    if (udpBytes === 0) this.stats.rateLimited++
    if (query.error !== undefined) return this.#encode(query, { status: query.error }, udpBytes)
    if (udpBytes === 0 || (udp && query.type === TYPE.ANY)) return this.#encode(query, RETRY_OVER_TCP, 0)
    const encode = (answer: Answer): Buffer => {
      const response = this.#encode(query, answer, udpBytes)
      if (!udp || this.#limits.admitResponse(udp.address, packet.length, response.length)) return response
      this.stats.rateLimited++
      return encodeResponse(query, RETRY_OVER_TCP, { maxBytes: 0, ednsBytes: PUBLIC_UDP_BYTES, isUdp: true }).packet
    }
    try {
      // The source of a datagram proves nothing, so all of them count as one client.
      const answer = this.resolver.resolve(query.name, query.type, typeof client === 'string' ? client : 'udp')
      return answer instanceof Promise ? answer.then(encode) : encode(answer)
    } catch (error) {
      this.#logger?.error({ name: query.name, reason: errorMessage(error) }, 'could not answer a DNS query')
      return encode({ status: 'SERVFAIL' })
    }
  }

  /**
   * Encodes a response, and counts it in the statistics.
   * @param udpBytes - The size limit for a UDP response to this client. Undefined for TCP.
   */
  #encode(query: Query, answer: Answer, udpBytes: number | undefined): Buffer {
    const isUdp = udpBytes !== undefined
    const maxBytes = isUdp ? Math.min(udpBytes, Math.max(query.ednsBytes ?? 0, MIN_UDP_BYTES)) : MAX_MESSAGE_BYTES
    const { packet, isComplete } = encodeResponse(query, answer, {
      maxBytes,
      ednsBytes: udpBytes || PUBLIC_UDP_BYTES,
      isUdp,
    })
    const counts = this.stats.responses[isUdp ? 'udp' : 'tcp']
    counts[answer.status] = (counts[answer.status] ?? 0) + 1
    if (!isComplete && maxBytes > 0) this.stats.truncated++
    return packet
  }
}
