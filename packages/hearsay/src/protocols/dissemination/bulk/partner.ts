import { PartSet } from './part-set.ts'

/** A peer with whom a payload is exchanged. */
export class Partner {
  readonly has: PartSet
  /** Parts that it was asked for and that have not come. */
  readonly asked: Set<number> = new Set()
  /** Parts that it sent and that were not what they should be. */
  bad = 0
  /** How often in a row it let us wait in vain. */
  stalls = 0
  /** When the last part came, or when it was asked after a time without requests. */
  #since = 0

  constructor(parts: number) {
    this.has = new PartSet(parts)
  }

  ask(part: number, now: number): void {
    if (this.asked.size === 0) this.#since = now
    this.asked.add(part)
  }

  /** A part has come. @returns whether it was asked for */
  receive(part: number, now: number): boolean {
    this.#since = now
    return this.asked.delete(part)
  }

  /** Whether it has sent nothing for too long. It may be slow, so that it is given more time after each time. */
  isStalled(now: number, stallMs: number): boolean {
    return this.asked.size > 0 && now - this.#since > stallMs * (1 << Math.min(this.stalls, MAX_DOUBLINGS))
  }
}

const MAX_DOUBLINGS = 4
