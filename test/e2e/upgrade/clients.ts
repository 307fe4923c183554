import { setTimeout as sleep } from 'node:timers/promises'
import { dnsQuery } from '../../support/dns-client.ts'
import type { Host } from './mixed-agents.ts'

/** The key that is written before the clients start. */
export const FIRST_KEY = '/v1/kv/first'

const PAUSE_MS = 50

/** An answer, or the reason why there is none. */
type Outcome = { readonly wrong?: string | undefined } | { readonly refused: string }

/**
 * Clients that query every agent and write keys through it, all the time. An agent may refuse to answer while it is being
 * replaced, but no answer may ever lack an instance or the first key.
 */
export class Clients implements AsyncDisposable {
  readonly answers = { DNS: 0, HTTP: 0, read: 0, write: 0 }
  readonly violations: string[] = []
  readonly acknowledged: string[] = []
  readonly #instances: Readonly<Record<string, number>>
  readonly #loops: Promise<void>[]
  #isStopped = false
  #writes = 0

  /** @param instances - The number of healthy instances of each service. */
  constructor(hosts: readonly Host[], instances: Readonly<Record<string, number>>) {
    this.#instances = instances
    this.#loops = hosts.flatMap((host) => [
      ...Object.keys(instances).flatMap((service) => [
        this.#repeat('DNS', host, () => this.#resolve(host, service)),
        this.#repeat('HTTP', host, () => this.#list(host, service)),
      ]),
      this.#repeat('read', host, () => this.#read(host)),
      this.#repeat('write', host, () => this.#write(host)),
    ])
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#loops)
  }

  async #repeat(kind: keyof Clients['answers'], host: Host, ask: () => Promise<Outcome>): Promise<void> {
    while (!this.#isStopped) {
      const { epoch } = host
      const outcome = await ask().catch((error: unknown) => ({ refused: String(error) }))
      const mustAnswer = epoch % 2 === 1 && host.epoch === epoch
      const problem = 'refused' in outcome ? (mustAnswer ? outcome.refused : undefined) : outcome.wrong
      if (!('refused' in outcome)) this.answers[kind]++
      if (problem !== undefined) this.violations.push(`${kind} on ${host.name}: ${problem}`)
      await sleep(PAUSE_MS)
    }
  }

  /** Uses TCP, so that a stopped agent refuses the query at once. */
  async #resolve(host: Host, service: string): Promise<Outcome> {
    const { rcode, answers } = await dnsQuery(host.dns, { name: `${service}.service.consul`, type: 'SRV', tcp: true })
    return rcode === 'SERVFAIL' ? { refused: rcode } : this.#count(service, answers.length)
  }

  async #list(host: Host, service: string): Promise<Outcome> {
    const { status, text } = await host.call('GET', `/v1/health/service/${service}?passing`)
    return status === 200 ? this.#count(service, (JSON.parse(text) as unknown[]).length) : { refused: text }
  }

  #count(service: string, count: number): Outcome {
    return count === this.#instances[service] ? {} : { wrong: `${count} instances of ${service}` }
  }

  async #read(host: Host): Promise<Outcome> {
    const { status, text } = await host.call('GET', FIRST_KEY)
    return status === 404 ? { wrong: 'the first key is absent' } : status === 200 ? {} : { refused: text }
  }

  async #write(host: Host): Promise<Outcome> {
    const key = `load/${this.#writes++}`
    const { status, text } = await host.call('PUT', `/v1/kv/${key}`, key)
    if (status !== 200) return { refused: text }
    this.acknowledged.push(key)
    return {}
  }
}

/** Returns those of some keys that an agent does not have with the value that the clients wrote. */
export async function absentKeys(host: Host, keys: readonly string[]): Promise<string[]> {
  const { status, text } = await host.call('GET', '/v1/kv/load/?recurse')
  const pairs = status === 200 ? (JSON.parse(text) as { Key: string; Value: string }[]) : []
  const values = new Map(pairs.map(({ Key, Value }) => [Key, atob(Value)]))
  return keys.filter((key) => values.get(key) !== key)
}
