import { encodeRun, PROTOCOLS, type Run } from 'hearsay-lab/internal'
import { useLayoutEffect, useState } from 'preact/hooks'
import { Banner } from '../../views/parts.tsx'
import { href, navigate } from '../../views/route.ts'
import { reducedMotion } from '../../views/theme.ts'
import { resume } from '../address.ts'
import { DOCS_URL } from '../docs.ts'
import { load, run, seek, snapshot } from '../state.ts'
import { PARTS, STOPS } from './parts.ts'
import { resultOf, runsOf, type Stop } from './stop.ts'

/** The labels for the variants of a tour stop. */
const LABELS = { before: 'Before', after: 'After', own: 'With your own changes' }
type Variant = keyof typeof LABELS

/** Returns the tour stop with this id, or else the first stop. */
function stopOf(id: string | undefined): Stop {
  return STOPS.find((stop) => stop.id === id) ?? (STOPS[0] as Stop)
}

/** Returns the page heading for a tour stop, with links to the other stops. */
export function tourHeading(id: string | undefined) {
  const stop = stopOf(id)
  const index = STOPS.indexOf(stop)
  const part = PARTS.find(({ stops }) => stops.includes(stop))?.title
  return {
    title: stop.title,
    description: `Stop ${index + 1} of ${STOPS.length} · ${part} · ${PROTOCOLS[stop.setup.protocol].label}`,
    actions: (
      <nav class="row tour-steps" aria-label="Tour">
        <select aria-label="Stop" value={stop.id} onChange={(event) => navigate(['tour', event.currentTarget.value])}>
          {PARTS.map(({ title, stops }) => (
            <optgroup label={title}>
              {stops.map((other) => (
                <option value={other.id}>{`${STOPS.indexOf(other) + 1}. ${other.title}`}</option>
              ))}
            </optgroup>
          ))}
        </select>
        <Step to={STOPS[index - 1]}>Previous</Step>
        <Step to={STOPS[index + 1]}>Next</Step>
      </nav>
    ),
  }
}

/** The panel of the guided tour. It loads the runs for the tour's current stop. */
export function Tour({ stop: id }: { readonly stop: string | undefined }) {
  const stop = stopOf(id)
  const next = STOPS[STOPS.indexOf(stop) + 1]
  return (
    <section class="card tour">
      {id !== undefined && id !== stop.id && (
        <Banner tone="warn">This link names no stop, so the first is shown.</Banner>
      )}
      <p class="tour-text" aria-live="polite">
        {stop.text}
      </p>
      <Experiment key={stop.id} stop={stop} />
      {stop.study !== undefined && (
        <p class="note">
          This small model shows one mechanism, and makes no claim about any real system. To run the{' '}
          {DOCS_URL === undefined ? 'full study' : <a href={`${DOCS_URL}studies/${stop.study}.html`}>full study</a>}:{' '}
          <code>npx hearsay-lab study run {stop.study}</code>
        </p>
      )}
      {next !== undefined && (
        <a class="button tour-next" href={href(['tour', next.id])}>
          Next: {next.title}
        </a>
      )}
    </section>
  )
}

function Step({ to, children }: { readonly to: Stop | undefined; readonly children: string }) {
  // At either end, it stays focusable, so that the keyboard's position is not lost.
  const link = to === undefined ? ({ role: 'link', 'aria-disabled': true } as const) : { href: href(['tour', to.id]) }
  return (
    <a class="button" tabIndex={0} {...link}>
      {children}
    </a>
  )
}

function Experiment({ stop }: { readonly stop: Stop }) {
  const [runs] = useState(() => runsOf(stop))
  const [results, setResults] = useState<Partial<Record<Variant, string>>>({})
  const variantOf = (target: Run): Variant =>
    (['before', 'after'] as const).find((name) => encodeRun(runs[name]) === encodeRun(target)) ?? 'own'
  useLayoutEffect(() => {
    if (!resume()) start(runs.before)
    return snapshot.subscribe((last) => {
      const current = run.peek()
      if (last?.nowMs !== current.durationMs || current.protocol !== stop.setup.protocol) return
      setResults((old) => ({ ...old, [variantOf(current)]: resultOf(stop, last, current) }))
    })
  }, [])
  const shown = variantOf(run.value)
  return (
    <>
      <div class="stack tour-task">
        <p>
          <strong>Try it. </strong>
          {stop.task}
        </p>
        <button class="primary" onClick={() => watch(runs.after)}>
          {stop.button}
        </button>
      </div>
      <div class="stack tour-results" aria-live="polite">
        {(['before', 'after', 'own'] as const).map((variant) => {
          if (variant === 'own' && results.own === undefined) return undefined
          const waiting = variant === shown ? 'The result appears when this run ends.' : 'Not run yet.'
          return (
            <p role="group" aria-label={LABELS[variant]} class={results[variant] === undefined ? 'caption' : ''}>
              <strong>{LABELS[variant]}: </strong>
              {results[variant] ?? waiting}
            </p>
          )
        })}
      </div>
      <div class="row">
        <button onClick={() => void seek(run.value.durationMs)}>Skip to the result</button>
        <button onClick={() => watch(runs.before)}>Replay “Before”</button>
      </div>
    </>
  )
}

/** Loads a run. If the user prefers reduced motion, skips to the end of the run. */
function start(target: Run): void {
  void load(target, { atMs: reducedMotion.matches ? target.durationMs : 0 })
}

/**
 * Starts a run and scrolls to its picture. On a narrow screen, the picture may be out of view above the buttons.
 */
function watch(target: Run): void {
  start(target)
  document.querySelector('.picture')?.scrollIntoView({ block: 'nearest' })
}
