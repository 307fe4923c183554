import { quantile, type Random } from '../study.ts'
import { ALL_LANGUAGES, type Item } from './app.ts'
import type { Site } from './census.ts'

const BODY = 'x'.repeat(1000)
/** Every fourth item is national. */
const NATIONAL_EVERY = 4

/** An item, and the index of the server that publishes it. */
export interface Publication {
  readonly server: number
  readonly item: Item
}

/** Returns a nationwide item. Its publisher is the first server, which is in the country's largest state. */
export function nationalItem(id: number): Publication {
  return { server: 0, item: { language: ALL_LANGUAGES, id: `${id}`, body: BODY } }
}

/**
 * Returns a mix of national and regional items. Each regional item comes from a random server, and is in that server's
 * language.
 */
export function createWorkload(sites: readonly Site[], items: number, random: Random): Publication[] {
  return Array.from({ length: items }, (_, id) => {
    if (id % NATIONAL_EVERY === 0) return nationalItem(id)
    const server = random.int(sites.length)
    return { server, item: { language: (sites[server] as Site).language, id: `${id}`, body: BODY } }
  })
}

/** Records which servers received which items. */
export class Tally {
  duplicates = 0
  readonly #sites: readonly Site[]
  readonly #items = new Map<string, Publication & { readonly atMs: number; readonly delaysMs: Map<number, number> }>()
  readonly #starved: Set<string>

  constructor(sites: readonly Site[]) {
    this.#sites = sites
    this.#starved = new Set(sites.map(({ state }) => state))
  }

  /** The number of Indian states that have received no national item. */
  get starvedStates(): number {
    return this.#starved.size
  }

  published(publication: Publication, atMs: number): void {
    this.#items.set(publication.item.id, { ...publication, atMs, delaysMs: new Map() })
  }

  received(server: number, { id, language }: Item, atMs: number): void {
    const entry = this.#items.get(id)
    if (entry?.delaysMs.has(server) === true) this.duplicates++
    else entry?.delaysMs.set(server, atMs - entry.atMs)
    if (language === ALL_LANGUAGES) this.#starved.delete((this.#sites[server] as Site).state)
  }

  /** Returns the results so far. An item's publisher does not count among the servers that the item reached. */
  score(): Score {
    const pairs = [...this.#items.values()].flatMap(({ server, item, delaysMs }) =>
      this.#sites.flatMap((site, i) =>
        i === server ? [] : { site, language: item.language, delayMs: delaysMs.get(i) },
      ),
    )
    const percentOf = (some: typeof pairs): number =>
      some.length === 0 ? 100 : (100 * some.filter(({ delayMs }) => delayMs !== undefined).length) / some.length
    const national = pairs.filter(({ language }) => language === ALL_LANGUAGES)
    const regional = pairs.filter(({ language }) => language !== ALL_LANGUAGES)
    const relevant = regional.filter(({ site, language }) => site.language === language)
    const states = [...new Set(this.#sites.map(({ state }) => state))]
    const delays = relevant.flatMap(({ delayMs }) => delayMs ?? [])
    return {
      'relevant-reach-percent': percentOf(relevant),
      'copies-percent': percentOf(regional),
      'audience-percent': (100 * relevant.length) / Math.max(1, regional.length),
      'worst-state-percent': Math.min(
        ...states.map((name) => percentOf(national.filter(({ site }) => site.state === name))),
      ),
      'starved-states': this.starvedStates,
      'delay-p80-s': delays.length === 0 ? 0 : quantile(delays, 0.8) / 1000,
    }
  }
}

/** The results of one strategy. */
export type Score = {
  /**
   * The percentage of relevant servers that received a regional item. A server is relevant if it serves the item's
   * language.
   */
  readonly 'relevant-reach-percent': number
  /** The percentage of all servers that received a regional item. */
  readonly 'copies-percent': number
  /** The percentage of servers that serve a regional item's language. Ideally, `copies-percent` equals this value. */
  readonly 'audience-percent': number
  /** The delivery rate of national items in the worst-served Indian state, in percent. */
  readonly 'worst-state-percent': number
  readonly 'starved-states': number
  /** The 80th percentile of the time that a regional item takes to reach the servers that serve its language. */
  readonly 'delay-p80-s': number
}
