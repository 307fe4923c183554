import { computed, effect } from '@preact/signals'
import { decodeRun, encodeRun, LIMITS, type Run, type RunInput } from 'hearsay-lab/internal'
import { href, route } from '../views/route.ts'
import { reducedMotion } from '../views/theme.ts'
import { DEFAULT_RUN } from './examples.ts'
import { frame, load, notice, playing, run, snapshot, speed, work } from './state.ts'

/** The delay before the URL is updated, because Safari rejects frequent URL changes. */
const ADDRESS_DELAY_MS = 200
/** How often the moment is saved during playback. */
const SAVE_INTERVAL_MS = 500
/**
 * The virtual time at which the default run opens. `playing` is just after the first rumor starts. `still` is halfway
 * through that rumor's spread, and is for users who prefer reduced motion.
 */
const OPENING_MS = { playing: 1200, still: 4500 }

/** The state of an entry in the browser's history. It survives a reload, and is not part of a link. */
interface Moment {
  readonly run: string
  readonly atMs: number
  readonly isPlaying: boolean
  readonly speed: number
}

/** The fragment that the current run belongs to. A click changes `location.hash` at once, but the run only later. */
let shownHash = location.hash

/** Returns the link to a run. If `atMs` is above 0, the link opens the run paused at that time. */
export function linkTo(target: Run, atMs: number): string {
  return new URL(href([], { run: encodeRun(target), ...(atMs > 0 ? { at: `${atMs}` } : {}) }), location.href).href
}

/** Loads the run that each entry of the browser's history describes, and keeps the current entry up to date. */
export function followAddress(): void {
  let previous: 'tour' | 'playground' | undefined
  route.subscribe(({ path, query }) => {
    const from = previous
    const text = query.get('run')
    shownHash = location.hash
    previous = path[0] === 'tour' ? 'tour' : 'playground'
    if (previous === 'tour' || resume()) return // the tour loads its own runs
    if (text !== null) open(text, query.get('at'))
    else if (from === undefined) loadDefault()
    else if (from === 'tour') continueFreely()
  })
  const pausedAtMs = computed(() => (playing.value ? 0 : snapshot.value?.nowMs))
  effect(() => {
    void [route.value, run.value, speed.value] // a change of any of these is saved
    if (pausedAtMs.value === undefined || work.value !== undefined) return
    const delay = setTimeout(save, ADDRESS_DELAY_MS)
    const interval = playing.value ? setInterval(save, SAVE_INTERVAL_MS) : undefined
    return () => {
      clearTimeout(delay)
      clearInterval(interval)
    }
  })
}

/** Loads a run in a new entry of the browser's history, so that Back returns to the current run. */
export function startRun(input: RunInput): void {
  if (route.peek().path[0] === 'tour') return void load(input)
  save()
  void load(input)
  write('pushState', 0)
}

/** Returns to the moment that the current entry of the history has saved. Returns whether there is one. */
export function resume(): boolean {
  const moment = history.state as Moment | null
  if (moment === null) return false
  try {
    void load(decodeRun(moment.run), { atMs: moment.atMs, play: moment.isPlaying })
  } catch {
    return false // another version of the page has saved it
  }
  speed.value = moment.speed
  return true
}

function save(): void {
  const nowMs = frame.peek()?.nowMs
  if (nowMs !== undefined && work.peek() === undefined && location.hash === shownHash) write('replaceState', nowMs)
}

/** During playback the URL has no time, because browsers list each URL among the visited pages. */
function write(method: 'pushState' | 'replaceState', atMs: number): void {
  const moment: Moment = { run: encodeRun(run.peek()), atMs, isPlaying: playing.peek(), speed: speed.peek() }
  const linkedMs = moment.isPlaying ? 0 : atMs
  const isUntouched = linkedMs === 0 && moment.run === encodeRun(DEFAULT_RUN)
  const link = isUntouched ? href([]) : linkTo(run.peek(), linkedMs)
  history[method](moment, '', route.peek().path[0] === 'tour' ? location.href : link)
  shownHash = location.hash
}

/** Extends the tour's run to the maximum duration, so that the user can continue it. */
function continueFreely(): void {
  void load({ ...run.peek(), durationMs: LIMITS.durationMs }, { atMs: frame.peek()?.nowMs ?? 0 })
}

function open(text: string, at: string | null): void {
  try {
    if (at !== null && !/^\d{1,9}$/.test(at)) throw new RangeError('at: is not a time in milliseconds')
    const linked = decodeRun(text)
    // An exported run opens at its end, and can continue from there.
    const atMs = at ?? (linked.durationMs < LIMITS.durationMs ? linked.durationMs : null)
    void load({ ...linked, durationMs: LIMITS.durationMs }, atMs === null ? {} : { atMs: Number(atMs), play: false })
  } catch (error) {
    loadDefault()
    notice.value = `This link is not valid, so the default run is shown. The problem: ${(error as Error).message.slice(0, 300)}.`
  }
}

function loadDefault(): void {
  void load(DEFAULT_RUN, { atMs: reducedMotion.matches ? OPENING_MS.still : OPENING_MS.playing })
}
