import { signal } from '@preact/signals'

/** A location within the page: `#/members/web-1?tab=why` has the path `['members', 'web-1']`. */
export interface Route {
  readonly path: readonly string[]
  readonly query: URLSearchParams
}

type Query = Readonly<Record<string, string>>

/** The current location. It is stored in the URL fragment, so the page can be served from any path. */
export const route = signal(parse())

addEventListener('hashchange', () => (route.value = parse()))

/** Returns the link to a location. The segments of the path may contain any characters. */
export function href(path: readonly string[], query: Query = {}): string {
  const search = new URLSearchParams(query).toString()
  const segments = path.map((segment) => encodeURIComponent((segment ?? '').replace(/\p{Surrogate}/gu, '\ufffd')))
  return `#/${segments.join('/')}${search === '' ? '' : `?${search}`}`
}

/** Goes to a location. With `replace`, the new location replaces the current entry in the browser history. */
export function navigate(path: readonly string[], query: Query = {}, { replace = false } = {}): void {
  history[replace ? 'replaceState' : 'pushState'](null, '', href(path, query))
  route.value = parse()
}

function parse(): Route {
  const [, path = '', search] = /^#?\/?([^?]*)(?:\?(.*))?$/s.exec(location.hash) ?? []
  // Unlike decodeURIComponent(), URLSearchParams accepts malformed escapes.
  const decode = (segment: string): string =>
    new URLSearchParams(`_=${segment.replace(/[+&]/g, encodeURIComponent)}`).get('_') ?? ''
  return { path: path === '' ? [] : path.split('/').map(decode), query: new URLSearchParams(search) }
}
