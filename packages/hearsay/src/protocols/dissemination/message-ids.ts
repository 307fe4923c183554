import { ArrivedNumbers } from './arrived-numbers.ts'

/** Messages that a source counts before it begins anew as another one. */
const COUNTED = 0x20000

/**
 * Numbers for messages, unique for all that matters: 36 bits drawn by chance, the source, then 17 that count its messages
 * from 0. So whoever remembers what has arrived remembers a few bits for each source, not every number.
 */
export class MessageIds {
  readonly #random: () => number
  #next = 0

  /** @param random uint32, by chance */
  constructor(random: () => number) {
    this.#random = random
  }

  next(): number {
    if (this.#next % COUNTED === 0) this.#next = (this.#random() * 16 + (this.#random() >>> 28)) * COUNTED
    return this.#next++
  }
}

/** A number for a message that goes up with those of its source, and begins anywhere. */
export function phaseOf(id: number): number {
  const source = Math.floor(id / COUNTED)
  return (source + (id - source * COUNTED)) & 0x3fffffff
}

/** A source, and when it was heard last. */
interface Source {
  readonly numbers: ArrivedNumbers
  heardAt: number
}

/** Which messages have arrived, by their {@link MessageIds}. Sources that are silent for long are forgotten. */
export class ArrivedMessages {
  readonly #rememberMs: number
  readonly #most: number
  /** The longest silent first, to an eighth of the time. */
  readonly #sources = new Map<number, Source>()

  /** @param most sources */
  constructor(rememberMs: number, most: number) {
    this.#rememberMs = rememberMs
    this.#most = most
  }

  has(id: number): boolean {
    const source = Math.floor(id / COUNTED)
    return this.#sources.get(source)?.numbers.has(id - source * COUNTED) ?? false
  }

  /** @returns whether it is new */
  add(id: number, now: number): boolean {
    const key = Math.floor(id / COUNTED)
    const count = id - key * COUNTED
    const source = this.#sources.get(key) ?? this.#open(key, now)
    if (now - source.heardAt > this.#rememberMs / 8) this.#refresh(key, source, now)
    return source.numbers.add(count)
  }

  #open(key: number, now: number): Source {
    for (const [oldest, { heardAt }] of this.#sources) {
      if (this.#sources.size < this.#most && now - heardAt < this.#rememberMs) break
      this.#sources.delete(oldest)
    }
    const source = { numbers: new ArrivedNumbers(), heardAt: now }
    this.#sources.set(key, source)
    return source
  }

  #refresh(key: number, source: Source, now: number): void {
    source.heardAt = now
    this.#sources.delete(key)
    this.#sources.set(key, source)
  }
}
