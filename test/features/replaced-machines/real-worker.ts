import { type Page, requestPage } from '../../interop/two-servers/request-page.ts'
import { TestProcess } from '../../support/child-process.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Machine } from './real-machine.ts'

/** The state of `/readyz` or `/livez`. A process that has not begun to listen, or has exited, is `unreachable`. */
export type ProbeResult = 'passes' | 'fails' | 'unreachable'

/** A worker's settings. */
export interface Program {
  /** The path of the application. */
  readonly script: string
  /** The `HEARSAY_*` variables, except the data directory. */
  readonly variables: Readonly<Record<string, string>>
}

const PROBE_TIMEOUT_MS = 5000
/** The stack and the properties of a printed error, or the hint that Node.js adds to its first warning. */
const CONTINUATION = /^\s|^\}$|^\(Use `node --trace-warnings/
/** The tests' own variables would reach `optionsFromEnv()`. */
const WITHOUT_OWN_VARIABLES = Object.fromEntries(
  Object.keys(process.env).flatMap((name) => (name.startsWith('HEARSAY_') ? [[name, undefined]] : [])),
)

/** One process of the application. */
export class Worker {
  readonly name: string
  readonly machine: Machine
  readonly process: TestProcess
  /** The lines that the process has printed, each once, and without stack traces. */
  readonly lines: Set<string> = new Set()
  hasExited = false
  readonly #address: string

  constructor(machine: Machine, port: number, { script, variables }: Program) {
    this.machine = machine
    this.#address = `${machine.ip}:${port}`
    this.name = `${machine.name}:${port}`
    const env = { ...WITHOUT_OWN_VARIABLES, ...variables, HEARSAY_DATA_DIR: machine.dataDir, PORT: String(port) }
    this.process = new TestProcess('nsenter', [...machine.entry, process.execPath, script], env, (line) => {
      if (!CONTINUATION.test(line)) this.lines.add(line)
    })
    void this.process.exited.then(() => (this.hasExited = true))
  }

  /** Rejects if the status is that of an error. */
  request(method: string, path: string, cookie = '', json?: unknown): Promise<Page> {
    return requestPage(this.#address, method, path, cookie, json)
  }

  async probe(path: '/readyz' | '/livez'): Promise<ProbeResult> {
    const options = { headers: { connection: 'close' }, signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) }
    try {
      const response = await fetch(`http://${this.#address}${path}`, options)
      await response.text()
      return response.ok ? 'passes' : 'fails'
    } catch {
      return 'unreachable'
    }
  }

  async isReady(): Promise<boolean> {
    return (await this.probe('/readyz')) === 'passes'
  }

  /** Waits until `/readyz` passes. Returns the elapsed milliseconds. */
  untilReady(timeoutMs = 60_000): Promise<number> {
    const seen = (): string[] => [...this.lines].slice(-8)
    return waitUntil(`${this.name} is ready`, () => this.isReady(), { everyMs: 200, timeoutMs, seen })
  }

  /** Sends SIGTERM, and waits for the exit. */
  async stop(): Promise<void> {
    this.process.signal('SIGTERM')
    await waitUntil(`${this.name} has exited`, () => this.hasExited, { timeoutMs: 40_000 })
  }
}
