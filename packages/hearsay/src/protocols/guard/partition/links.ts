import type { PeerId } from '../../../core/env.ts'
import type { CutLink } from './events.ts'
import type { Life, LinkEnd, Row } from './messages.ts'
import type { Roster } from './roster.ts'

/** Links that are watched at most, at one node. */
export const MAX_LINKS = 8
/** Questions in a row that are not answered until a link is in doubt. Our choice: less would be chance where much is lost. */
const DOUBTED_AFTER = 5

/**
 * Finds links that are cut while others reach both ends. Who is not answered says so, and both ends then tell whether they
 * hear the other: what neither hears is cut both ways, what one hears is cut one way.
 */
export class Links {
  readonly #self: Life
  readonly #roster: Roster
  readonly #hearingMs: number
  /** By process: questions in a row that it has not answered. */
  readonly #unanswered = new Map<Life, number>()
  #turn = 0

  /** @param hearingMs who was not heard for so long, though it asks or is asked, is not heard */
  constructor(self: Life, roster: Roster, hearingMs: number) {
    this.#self = self
    this.#roster = roster
    this.#hearingMs = hearingMs
  }

  /** A question goes to a process. */
  onAsk(life: Life): void {
    const asked = this.#unanswered.get(life)
    if (asked !== undefined || this.#unanswered.size < MAX_LINKS) this.#unanswered.set(life, (asked ?? 0) + 1)
  }

  /** It has answered. */
  onAnswer(life: Life): void {
    this.#unanswered.delete(life)
  }

  /** One who is to be asked again, each in turn: because it has not answered, or says that we do not answer it. */
  next(ends: readonly LinkEnd[]): PeerId | undefined {
    const lives = [...new Set([...this.#unanswered.keys(), ...ends.map(({ life }) => life)])]
    const life = lives[this.#turn++ % Math.max(1, lives.length)]
    return life === undefined ? undefined : this.#roster.row(life)?.peer
  }

  /** This node's end of each link that is in doubt. */
  ends(present: readonly Row[], now: number): LinkEnd[] {
    const lives = new Set(present.map(({ life }) => life))
    for (const life of this.#unanswered.keys()) if (!lives.has(life)) this.#unanswered.delete(life) // it is missing
    const ends: LinkEnd[] = []
    for (const { life, links } of present) {
      if (life === this.#self || ends.length >= MAX_LINKS) continue
      const isHeard = this.#roster.silence(life, now) < this.#hearingMs
      const other = links.find((end) => end.life === this.#self)
      const isDoubted = (this.#unanswered.get(life) ?? 0) >= DOUBTED_AFTER
      if (isDoubted || (other !== undefined && !(isHeard && other.isHeard))) ends.push({ life, isHeard })
    }
    return ends
  }
}

/** The links that both ends have spoken of, and that are cut. */
export function cutLinks(present: readonly Row[]): CutLink[] {
  const rows = new Map(present.map((row) => [row.life, row]))
  const cuts: CutLink[] = []
  for (const row of present) {
    for (const { life, isHeard } of row.links) {
      const other = rows.get(life)
      const back = other?.links.find((end) => end.life === row.life)
      if (other === undefined || back === undefined || row.life > life) continue // each pair once
      if (isHeard && !back.isHeard) cuts.push({ from: row.peer, to: other.peer, isOneWay: true })
      else if (!isHeard) cuts.push({ from: other.peer, to: row.peer, isOneWay: back.isHeard })
    }
  }
  return cuts
}
