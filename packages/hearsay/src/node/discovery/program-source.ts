import type { HostPort } from '../address.ts'
import { commandWords } from '../programs/command-words.ts'
import { runProgram } from '../programs/run-program.ts'
import { addressLines } from './address-lines.ts'
import { discoveryError } from './discovery-error.ts'
import type { SeedSource } from './seed-source.ts'

/** How long the program may take, ms. Our choice. */
const TIMEOUT_MS = 10_000

/** Members that a program names, one a line. No shell starts it. */
export class ProgramSource implements SeedSource {
  readonly text: string
  readonly #command: readonly string[]
  readonly #defaultPort: number
  readonly #timeoutMs: number

  /** @throws HearsayError ERR_BAD_OPTION for a command that only a shell understands */
  constructor(command: string, defaultPort: number, timeoutMs: number = TIMEOUT_MS) {
    this.#command = commandWords(command)
    this.text = `exec:${this.#command[0]}` // arguments may be secret
    this.#defaultPort = defaultPort
    this.#timeoutMs = timeoutMs
  }

  async find(): Promise<readonly HostPort[]> {
    const { trouble, exitCode, output, complaint } = await runProgram({
      command: this.#command,
      timeoutMs: this.#timeoutMs,
    })
    try {
      if (trouble === 'timeout') throw new Error(`it took more than ${this.#timeoutMs} ms`)
      if (trouble !== undefined) throw new Error(`${trouble}, exit code ${exitCode ?? 'none'}: ${complaint}`)
      return addressLines(Buffer.from(output).toString(), this.#defaultPort)
    } catch (error) {
      throw discoveryError(this.text, error, 'it must print one HOST:PORT a line, and exit with 0')
    }
  }
}
