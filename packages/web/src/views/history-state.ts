import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { route } from './route.ts'

/**
 * Like `useState()`, but the value belongs to the current entry of the browser's history. Going back or reloading
 * restores the value, and following a link to another screen starts with `initial`.
 *
 * @param name - Must be unique on the screen.
 */
export function useHistoryState<T>(name: string, initial: T): [T, (value: T) => void] {
  const [, render] = useState({})
  const latest = useRef(initial)
  const entry = (): Record<string, T> => (history.state as Record<string, T> | null) ?? {}
  const save = (value: T): void => history.replaceState({ ...entry(), [name]: value }, '')
  latest.current = entry()[name] ?? latest.current
  // A component that stays on the screen takes its value along to a new entry.
  useLayoutEffect(() => {
    if (latest.current !== initial && !(name in entry())) save(latest.current)
  }, [route.value])
  const set = (value: T): void => {
    save(value)
    render({})
  }
  return [latest.current, set]
}
