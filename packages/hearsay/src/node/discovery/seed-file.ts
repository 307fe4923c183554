import { readFile, stat } from 'node:fs/promises'
import type { HostPort } from '../address.ts'
import { addressLines } from './address-lines.ts'
import { discoveryError } from './discovery-error.ts'
import type { SeedSource } from './seed-source.ts'

/** Some thousand addresses. A wrong path must not fill the memory. */
const MAX_BYTES = 1 << 16

/** Members that stand in a file, one a line. */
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
      const about = await stat(this.#path)
      if (!about.isFile()) throw new Error('it is no file')
      if (about.size > MAX_BYTES) throw new Error(`it has ${about.size} bytes, the most is ${MAX_BYTES}`)
      return addressLines(await readFile(this.#path, 'utf8'), this.#defaultPort)
    } catch (error) {
      throw discoveryError(this.text, error, 'write one HOST:PORT a line')
    }
  }
}
