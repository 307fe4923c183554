import { connect } from 'node:net'
import { TestProcess } from './child-process.ts'
import { freePort } from './free-ports.ts'
import { findPeer, missingPeer } from './peers.ts'
import { waitUntil } from './wait-until.ts'

/** Arguments that restrict each server to loopback and disable persistence. */
const ARGUMENTS: Readonly<Record<'redis-server' | 'nats-server', readonly string[]>> = {
  'redis-server': ['--bind', '127.0.0.1', '--save', '', '--appendonly', 'no'],
  'nats-server': ['--addr', '127.0.0.1'],
}

/** A Redis or NATS server process for integration tests and comparisons. */
export class PeerServer implements AsyncDisposable {
  /** The address, as `127.0.0.1:port`. */
  readonly address: string
  readonly #process: TestProcess

  private constructor(program: string, args: readonly string[], port: number) {
    this.address = `127.0.0.1:${port}`
    this.#process = new TestProcess(program, ['--port', String(port), ...args])
  }

  /**
   * Starts a server on a free port and waits until it accepts connections. Throws if the program is not installed.
   * @param args - Arguments that add to the defaults or override them.
   */
  static async start(name: keyof typeof ARGUMENTS, args: readonly string[] = []): Promise<PeerServer> {
    const program = findPeer(name)
    if (program === undefined) throw new Error(missingPeer(name))
    const port = await freePort()
    const server = new PeerServer(program, [...ARGUMENTS[name], ...args], port)
    const seen = (): string => server.#process.output.slice(-500)
    await waitUntil(`${name} accepts connections`, () => isOpen(port), { seen })
    return server
  }

  get pid(): number {
    return this.#process.pid
  }

  /** Kills the server with SIGKILL. */
  kill(): Promise<void> {
    return this.#process.kill()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill()
  }
}

function isOpen(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1')
    socket.once('connect', () => {
      socket.destroy()
      resolve(true)
    })
    socket.once('error', () => resolve(false))
  })
}
