import { readFile, stat } from 'node:fs/promises'
import type { HostPort } from 'hearsay-common'
import { parseAddressLines } from '../../host/address-lines.ts'
import type { SeedSource } from '../../host/seed-source.ts'
import { discoveryError } from './discovery-error.ts'

/** Enough for a few thousand addresses, while a wrong path cannot exhaust memory. */
const MAX_BYTES = 1 << 16

/** Reads seeds from a file, one per line. */
export class SeedFile implements SeedSource {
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
      if (stats.size > MAX_BYTES) throw new Error(`the file is ${stats.size} bytes, the limit is ${MAX_BYTES}`)
      return parseAddressLines(await readFile(this.#path, 'utf8'), this.#defaultPort)
    } catch (error) {
      throw discoveryError(this.text, error, 'write one HOST:PORT per line')
    }
  }
}
