import { Resolver } from 'node:dns/promises'
import type { HostPort } from 'hearsay-common'
import type { SeedSource } from '../../host/seed-source.ts'
import { discoveryError } from './discovery-error.ts'

/** The DNS timeout in milliseconds and the number of attempts. */
const RESOLVER_OPTIONS = { timeout: 3000, tries: 2 }

/** Reads seeds from DNS SRV records (RFC 2782). Priorities and weights are ignored: every target is joined. */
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
