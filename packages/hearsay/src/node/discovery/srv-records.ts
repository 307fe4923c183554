import { Resolver } from 'node:dns/promises'
import type { HostPort } from '../address.ts'
import { discoveryError } from './discovery-error.ts'
import type { SeedSource } from './seed-source.ts'

/** How long a DNS server may take, ms, and how often it is asked. Our choice. */
const PATIENCE = { timeout: 3000, tries: 2 }

/** Members as DNS names them with their ports (RFC 2782). Priorities and weights do not count: all are joined. */
export class SrvRecords implements SeedSource {
  readonly text: string
  readonly #name: string
  readonly #resolver: Pick<Resolver, 'resolveSrv'>

  /** @param resolver whom to ask; default: the servers of this machine */
  constructor(name: string, resolver: Pick<Resolver, 'resolveSrv'> = new Resolver(PATIENCE)) {
    this.text = `srv:${name}`
    this.#name = name
    this.#resolver = resolver
  }

  async find(): Promise<readonly HostPort[]> {
    try {
      const records = await this.#resolver.resolveSrv(this.#name)
      // "." says that there is no such service
      return records.filter(({ name }) => !['', '.'].includes(name)).map(({ name, port }) => ({ host: name, port }))
    } catch (error) {
      throw discoveryError(this.text, error, `see what "dig SRV ${this.#name}" says`)
    }
  }
}
