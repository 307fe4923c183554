import { effect, signal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { load, store } from './tab-storage.ts'
import { token } from './token.ts'

/** Text that the user has typed, and has not saved or sent. */
export interface Draft {
  readonly text: string
  /** The text that the user started with, or has already sent. */
  readonly original: string
}

type Update<T> = T | ((current: T) => T)

const drafts = signal(new Map(load('drafts') as [string, Draft][] | undefined))

effect(() => store('drafts', [...drafts.value]))
// Values can be secret. A session that only ends, as when the agent restarts, keeps its token and so its drafts.
let lastToken = token.peek()
effect(() => {
  if (token.value === '' && lastToken !== '') drafts.value = new Map()
  lastToken = token.value
})

/** Returns whether this tab has text that signing out would discard. */
export function hasUnsavedText(): boolean {
  return [...drafts.value.values()].some(isUnsaved)
}

/**
 * Keeps a draft while the user visits other screens or reloads the page. Closing the tab would lose the draft, so the
 * browser asks first while it is on the screen.
 */
export function useDraft<T extends Draft>(...path: string[]): [T | undefined, (next: Update<T | undefined>) => void] {
  const name = JSON.stringify(path)
  const draft = drafts.value.get(name) as T | undefined
  const mustAsk = draft !== undefined && isUnsaved(draft)
  useEffect(() => {
    const stop = new AbortController()
    if (mustAsk) addEventListener('beforeunload', (event) => event.preventDefault(), { signal: stop.signal })
    return () => stop.abort()
  }, [mustAsk])
  const set = (update: Update<T | undefined>): void => {
    const all = new Map(drafts.peek())
    const next = typeof update === 'function' ? update(all.get(name) as T | undefined) : update
    if (next === undefined) all.delete(name)
    else all.set(name, next)
    drafts.value = all
  }
  return [draft, set]
}

function isUnsaved({ text, original }: Draft): boolean {
  return text !== original
}
