import type { Socket as NetSocket } from 'node:net'
import { plainView } from 'hearsay-common/node'
import type { Socket, SocketError, SocketListener } from '../host/network.ts'
import type { TimerDriver } from './timer-driver.ts'

/** Adapts a TCP or TLS socket to the host's {@link Socket}. */
export class TcpSocket implements Socket {
  readonly #socket: NetSocket
  #isCorked = false

  constructor(socket: NetSocket) {
    this.#socket = socket
  }

  /** The local port, once the socket is connected. */
  get localPort(): number | undefined {
    return this.#socket.localPort
  }

  /** Starts delivering events. */
  listen(listener: SocketListener, driver: TimerDriver): void {
    const socket = this.#socket
    let failure: SocketError | undefined
    socket.allowHalfOpen = true
    socket.setNoDelay(true)
    // after an exception, the state of the listener is unknown
    const destroy = (): void => this.destroy()
    socket.on('data', (chunk: Buffer) => {
      if (!socket.destroyed) driver.handleInput(() => listener.onData(plainView(chunk)), destroy)
    })
    socket.on('drain', () => driver.handleInput(() => listener.onDrain(), destroy))
    socket.on('end', () => driver.handleInput(() => listener.onEnd(), destroy))
    socket.on('error', ({ message, code }: NodeJS.ErrnoException) => {
      failure ??= {
        message,
        refused: code === 'ECONNREFUSED',
        ...(/CERT|SSL|SIGNATURE/.test(code ?? '') && { isUntrusted: true }),
      }
      socket.destroy()
    })
    socket.on('close', () => driver.handleInput(() => listener.onClose(failure)))
  }

  write(bytes: Uint8Array, hasMore = false): boolean {
    const socket = this.#socket
    if (!socket.writable) return false
    if (hasMore && !this.#isCorked) socket.cork()
    const hasRoom = socket.write(bytes)
    if (!hasMore && this.#isCorked) socket.uncork()
    this.#isCorked = hasMore
    return hasRoom
  }

  isFlushed(): boolean {
    return this.#socket.writableLength === 0
  }

  end(): void {
    this.#socket.end()
  }

  destroy(): void {
    this.#socket.destroy()
  }

  pause(): void {
    this.#socket.pause()
  }

  resume(): void {
    this.#socket.resume()
  }
}
