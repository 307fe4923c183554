import type { HostPort } from 'hearsay-common'
import { runProgram, splitCommand } from 'hearsay-common/node'
import { parseAddressLines } from '../../host/address-lines.ts'
import type { SeedSource } from '../../host/seed-source.ts'
import { discoveryError } from './discovery-error.ts'

const TIMEOUT_MS = 10_000

/** Reads seeds from a program's standard output, one per line. The program runs without a shell. */
export class ProgramSeedSource implements SeedSource {
  readonly text: string
  readonly #command: readonly string[]
  readonly #defaultPort: number
  readonly #timeoutMs: number

  /** @throws {HearsayError} `ERR_BAD_OPTION` if the command uses shell syntax. */
  constructor(command: string, defaultPort: number, timeoutMs: number = TIMEOUT_MS) {
    this.#command = splitCommand(command)
    this.text = `exec:${this.#command[0]}` // the arguments may contain secrets
    this.#defaultPort = defaultPort
    this.#timeoutMs = timeoutMs
  }

  async find(): Promise<readonly HostPort[]> {
    const { failure, exitCode, output, stderr } = await runProgram({
      command: this.#command,
      timeoutMs: this.#timeoutMs,
    })
    try {
      if (failure === 'timeout') throw new Error(`timed out after ${this.#timeoutMs} ms`)
      if (failure !== undefined) throw new Error(`${failure}, exit code ${exitCode ?? 'none'}: ${stderr}`)
      return parseAddressLines(Buffer.from(output).toString(), this.#defaultPort)
    } catch (error) {
      throw discoveryError(this.text, error, 'the program must print one HOST:PORT per line and exit with code 0')
    }
  }
}
