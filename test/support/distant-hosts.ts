import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { connect, createServer, type Server } from 'node:net'
import { quantile } from '../../packages/lab/src/experiments/measure.ts'
import { freePorts } from './free-ports.ts'

const HOST = '127.0.0.1'
const MAX_SAMPLES = 1000

/** A host's bind port and advertised port, with the proxy's sockets. */
interface Host {
  readonly port: number
  readonly publicPort: number
  readonly socket: Socket
  readonly server: Server
}

/**
 * A loopback proxy that simulates distance between programs. Each program binds to one address and advertises another,
 * where the proxy delays and forwards its datagrams. They appear to come from the sender's advertised address. Streams
 * are not delayed.
 */
export class DistantHosts {
  readonly #hosts: Host[] = []
  readonly #oneWayMs: (from: number, to: number) => number
  /** How late the recent datagrams were forwarded, in milliseconds. */
  readonly #delays: number[] = []
  #isClosed = false

  private constructor(oneWayMs: (from: number, to: number) => number) {
    this.#oneWayMs = oneWayMs
  }

  /** @param oneWayMs - Returns the one-way latency between two hosts, which are numbered from 0. */
  static async open(count: number, oneWayMs: (from: number, to: number) => number): Promise<DistantHosts> {
    const hosts = new DistantHosts(oneWayMs)
    const ports = await freePorts(2 * count)
    for (let i = 0; i < count; i++) await hosts.#add(i, ports[2 * i] as number, ports[2 * i + 1] as number)
    return hosts
  }

  /** Returns the port of 127.0.0.1 that a host's program must bind to. */
  portOf(host: number): number {
    return (this.#hosts[host] as Host).port
  }

  /** Returns the address that a host's program must advertise. */
  addressOf(host: number): string {
    return `${HOST}:${(this.#hosts[host] as Host).publicPort}`
  }

  /** The median timer lateness of this machine in milliseconds, which adds to each hop. */
  get lagMs(): number {
    return quantile(this.#delays, 0.5, 'upper') || 0
  }

  /** Closes the proxy and drops pending datagrams. */
  close(): void {
    this.#isClosed = true
    for (const { socket, server } of this.#hosts) {
      socket.close()
      server.close()
    }
  }

  async #add(index: number, port: number, publicPort: number): Promise<void> {
    const socket = createSocket('udp4')
    const server = createServer((client) => {
      const inner = connect(port, HOST)
      client.pipe(inner).pipe(client)
      client.on('error', () => inner.destroy())
      inner.on('error', () => client.destroy())
    })
    socket.on('message', (bytes, { port: sender }) => this.#forward(sender, index, bytes))
    socket.bind(publicPort, HOST)
    server.listen(publicPort, HOST)
    await Promise.all([once(socket, 'listening'), once(server, 'listening')])
    this.#hosts.push({ port, publicPort, socket, server })
  }

  #forward(sender: number, to: number, bytes: Uint8Array): void {
    const from = this.#hosts.findIndex(({ port }) => port === sender)
    const host = this.#hosts[from]
    if (host === undefined) return // not one of the hosts
    const dueAt = performance.now() + this.#oneWayMs(from, to)
    const deliver = (): void => {
      if (this.#isClosed) return
      host.socket.send(bytes, this.portOf(to), HOST)
      this.#delays.push(performance.now() - dueAt)
      if (this.#delays.length > MAX_SAMPLES) this.#delays.shift()
    }
    setTimeout(deliver, this.#oneWayMs(from, to))
  }
}
