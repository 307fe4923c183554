import { Resolver } from 'node:dns/promises'
import { stat } from 'node:fs/promises'
import { resolve } from 'node:path'
import type { HostPort } from 'hearsay-common'
import { readTextInput, runProgram, splitCommand } from 'hearsay-common/node'
import { parseAddressLines, type SeedSource } from '../../host/seed-source.ts'
import { discoveryError } from './discovery-error.ts'
import { MdnsSeedSource } from './mdns-seed-source.ts'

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

/** The DNS timeout in milliseconds and the number of attempts. */
const RESOLVER_OPTIONS = { timeout: 3000, tries: 2 }

/** Reads seeds from DNS SRV records (RFC 2782). Priorities and weights are ignored: the node joins every target. */
export class SrvRecords implements SeedSource {
  readonly text: string
  readonly #name: string
  readonly #resolver: Pick<Resolver, 'resolveSrv'>

  /** @param resolver - Defaults to the system's DNS servers. */
  constructor(name: string, resolver: Pick<Resolver, 'resolveSrv'> = new Resolver(RESOLVER_OPTIONS)) {
    this.text = `srv:${name}`
    this.#name = name
    this.#resolver = resolver
  }

  async find(): Promise<readonly HostPort[]> {
    try {
      const records = await this.#resolver.resolveSrv(this.#name)
      // A target of "." means that the service is not available.
      return records.filter(({ name }) => !['', '.'].includes(name)).map(({ name, port }) => ({ host: name, port }))
    } catch (error) {
      throw discoveryError(this.text, error, `check the output of "dig SRV ${this.#name}"`)
    }
  }
}

/** Reads seeds from a file, one per line. */
class SeedFile implements SeedSource {
  readonly text: string
  readonly #path: string
  readonly #defaultPort: number

  constructor(path: string, defaultPort: number) {
    this.text = `file:${path}`
    this.#path = path
    this.#defaultPort = defaultPort
  }

  async find(): Promise<readonly HostPort[]> {
    try {
      const stats = await stat(this.#path)
      if (!stats.isFile()) throw new Error('not a regular file')
      return parseAddressLines(await readTextInput(resolve(this.#path), 'seeds'), this.#defaultPort)
    } catch (error) {
      throw discoveryError(this.text, error, 'write one HOST:PORT per line')
    }
  }
}

/** Seed source factories, by prefix. */
const SOURCES: Readonly<Record<string, (rest: string, defaultPort: number) => SeedSource>> = {
  srv: (rest) => new SrvRecords(rest),
  file: (rest, defaultPort) => new SeedFile(rest, defaultPort),
  mdns: (rest) => new MdnsSeedSource(rest),
  exec: (rest, defaultPort) => new ProgramSeedSource(rest, defaultPort),
}

/**
 * Parses `srv:NAME`, `mdns:NAME`, `file:PATH` or `exec:COMMAND`. Returns `undefined` for any other seed. It also
 * returns `undefined` for a seed such as `file:7946`, which is a host name and a port.
 * @throws {HearsayError} `ERR_BAD_OPTION` for an invalid command.
 */
export function parseSeedSource(text: string, defaultPort: number): SeedSource | undefined {
  const [, kind = '', rest = ''] = /^(\w+):(?!\d+$)(.+)$/s.exec(text) ?? []
  return Object.hasOwn(SOURCES, kind) ? SOURCES[kind]?.(rest, defaultPort) : undefined
}
