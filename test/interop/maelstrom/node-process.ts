import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import {
  type Envelope,
  readEnvelope,
  type WorkloadName,
  writeEnvelope,
} from '../../../packages/lab/src/maelstrom/index.ts'
import { HEARSAY_LAB } from '../../support/project.ts'
import { tracked } from '../../support/tracked-child.ts'

/** A `hearsay-lab maelstrom` process, started as Maelstrom would start it. */
export class NodeProcess {
  readonly name: string
  readonly #child: ChildProcessWithoutNullStreams
  readonly #exited: Promise<void>
  /** The tail of the process's standard error. */
  stderr = ''
  /** Lines on standard output that are not messages. Maelstrom would abort the test on one. */
  readonly strayLines: string[] = []

  constructor(name: string, workload: WorkloadName, args: readonly string[], onMessage: (message: Envelope) => void) {
    this.name = name
    this.#child = tracked(spawn(process.execPath, [HEARSAY_LAB, 'maelstrom', workload, ...args]))
    this.#exited = new Promise((resolve) => this.#child.once('close', () => resolve()))
    this.#child.stdin.on('error', () => {}) // the process has exited, so pending requests will time out
    this.#child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.stderr = (this.stderr + text).slice(-5000)
    })
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      const read = readEnvelope(line)
      if ('reason' in read) this.strayLines.push(line)
      else onMessage(read)
    })
  }

  /** `null` while the process is running. */
  get exitCode(): number | null {
    return this.#child.exitCode
  }

  send({ src = '', body }: Envelope): void {
    this.write(writeEnvelope(src, this.name, body))
  }

  /** Writes a raw line to the process. */
  write(line: string): void {
    this.#child.stdin.write(`${line}\n`)
  }

  /** Closes standard input and waits for the process to exit. */
  async stop(): Promise<void> {
    this.#child.stdin.end()
    await this.#exited
  }
}
