import { BITRATES_KBPS, BitrateController, HOLD_SEGMENTS } from './app.ts'
import type { Radio } from './radio.ts'

const SEGMENT_S = 2
const STEPS_PER_S = 10

/** The decisions of a player. */
export type Policy = Pick<BitrateController, 'record' | 'choose'>

/** A video player that downloads and plays segments, and keeps playback statistics. */
export class Player {
  readonly counts = {
    segments: 0,
    logKbps: 0,
    playedS: 0,
    stalledS: 0,
    switches: 0,
    /** The number of quality increases that came too soon after a decrease. */
    flaps: 0,
    /**
     * The number of times that reports from other viewers misled this player. The player is misled if the reports raise
     * its quality level, or lower it by two or more levels.
     */
    misled: 0,
  }
  readonly #policy: Policy
  readonly #maxBufferS: number
  /** A bitrate controller that ignores other viewers' reports. It shows what the player would choose on its own. */
  readonly #alone = new BitrateController()
  #download: { readonly kbit: number; leftKbit: number; elapsedS: number } | undefined
  #bufferS = 0
  #hasStarted = false
  #level = 0
  #steppedDownAt = Number.NEGATIVE_INFINITY

  constructor(policy: Policy, maxBufferS: number) {
    this.#maxBufferS = maxBufferS
    this.#policy = policy
  }

  /**
   * Advances playback by `seconds`, and requests a segment if the buffer has room. Returns whether a download is in
   * progress.
   */
  play(seconds: number): boolean {
    const playedS = Math.min(seconds, this.#bufferS)
    this.#bufferS -= playedS
    this.counts.playedS += playedS
    if (this.#hasStarted) this.counts.stalledS += seconds - playedS
    if (this.#download === undefined && this.#bufferS <= this.#maxBufferS - SEGMENT_S) this.#request()
    return this.#download !== undefined
  }

  receive(kbps: number, seconds: number): void {
    const download = this.#download
    if (download === undefined) return
    download.elapsedS += Math.min(seconds, download.leftKbit / kbps)
    download.leftKbit -= kbps * seconds
    if (download.leftKbit > 0) return
    for (const policy of [this.#policy, this.#alone]) policy.record(download.kbit / download.elapsedS)
    this.#download = undefined
    this.#bufferS += SEGMENT_S
    this.#hasStarted = true
  }

  #request(): void {
    const { counts } = this
    const fill = this.#bufferS / this.#maxBufferS
    const level = this.#policy.choose(fill)
    const below = this.#alone.choose(fill) - level
    if (below < 0 || below > 1) counts.misled++
    if (level !== this.#level) counts.switches++
    if (level > this.#level && counts.segments - this.#steppedDownAt < HOLD_SEGMENTS) counts.flaps++
    if (level < this.#level) this.#steppedDownAt = counts.segments
    const kbps = BITRATES_KBPS[level] as number
    counts.segments++
    counts.logKbps += Math.log(kbps)
    this.#level = level
    this.#download = { kbit: kbps * SEGMENT_S, leftKbit: kbps * SEGMENT_S, elapsedS: 0 }
  }
}

/** Plays one second of the stream. The downloads in a radio cell share the cell's capacity with max-min fairness. */
export function playSecond(players: readonly Player[], radio: Radio, atS: number): void {
  const cells = Array.from({ length: radio.cells }, (): { player: Player; linkKbps: number }[] => [])
  for (const [i, player] of players.entries())
    cells[radio.cellOf(i, atS)]?.push({ player, linkKbps: radio.linkKbps(i, atS) })
  for (const [cell, viewers] of cells.entries()) {
    viewers.sort((a, b) => a.linkKbps - b.linkKbps)
    for (let step = 0; step < STEPS_PER_S; step++) {
      const active = viewers.filter(({ player }) => player.play(1 / STEPS_PER_S))
      let leftKbps = radio.capacityKbps(cell, atS)
      for (const [i, { player, linkKbps }] of active.entries()) {
        const kbps = Math.min(linkKbps, leftKbps / (active.length - i))
        leftKbps -= kbps
        player.receive(kbps, 1 / STEPS_PER_S)
      }
    }
  }
}
