/** Agents behind one proxy share an origin, so each name includes the URL path. */
const PREFIX = `hearsay:${location.pathname}:`

/** Returns a value that this tab has stored. */
export function load(name: string): unknown {
  return withStorage((storage): unknown => JSON.parse(storage.getItem(PREFIX + name) ?? 'null')) ?? undefined
}

/** Stores a value until the tab closes. `undefined` removes it. */
export function store(name: string, value: unknown): void {
  withStorage((storage) =>
    value === undefined ? storage.removeItem(PREFIX + name) : storage.setItem(PREFIX + name, JSON.stringify(value)),
  )
}

function withStorage<T>(use: (storage: Storage) => T): T | undefined {
  try {
    return use(sessionStorage)
  } catch {
    return undefined // the browser blocks site data, so the value lasts until the page reloads
  }
}
