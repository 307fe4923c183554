import { KeyedListeners } from 'hearsay-common'
import type { CatalogView } from 'hearsay/plugins'
import type { CatalogResource } from 'hearsay/unstable/admin'
import type { AgentNode } from '../options.ts'
import { READY_TIMEOUT_MS } from '../readiness.ts'
import { aclFilterHeader, mayReadCatalog } from './acl.ts'
import type { BlockingQueries, Subscribe } from './blocking.ts'
import { CatalogSelection, nodeNameOf } from './catalog-selection.ts'
import { isConsistentRead } from './query.ts'
import { CachedJson, stringify } from './response-body.ts'
import { ConsulError, type ConsulRequest, type ConsulResponse } from './route.ts'

/** The part of the catalog that a response depends on. `all` is the whole catalog. */
export type Dependency = CatalogResource | 'all'

/** Returns the catalog view that is used to answer a request. */
export type ViewSource = (request: ConsulRequest, dependency: Dependency) => CatalogView | Promise<CatalogView>

/** Computes the JSON of a response. The function must read the catalog before its first `await`. */
export type Render = (selection: CatalogSelection, request: ConsulRequest) => unknown

interface Rendered {
  /** The index at which the body last changed. */
  readonly index: number
  readonly json: CachedJson
  readonly isFilteredByAcl: boolean
}

interface CacheEntry {
  readonly viewIndex: number
  readonly rendered: Promise<Rendered>
  bytes: number
}

const MAX_CACHE_BYTES = 16 << 20
const ENTRY_OVERHEAD_BYTES = 512
/** The query parameters that are part of a response's cache key. Responses sorted by `?near` are never cached. */
const BODY_PARAMETERS: ReadonlySet<string> = new Set(['tag', 'passing', 'filter', 'node-meta', 'service'])

/**
 * Answers catalog reads. A response body is rendered once per catalog change, and shared by all identical requests. A
 * blocking query wakes only if its own response body has changed.
 */
export class CatalogReads {
  /** Returns the catalog view for a request. Two features override this function: the strong store and federation. */
  viewOf: ViewSource = (request) => this.#localView(request)
  readonly #node: AgentNode
  readonly #blocking: BlockingQueries
  readonly #views = new WeakMap<CatalogView, { readonly id: number; readonly watchers: KeyedListeners<Dependency> }>()
  /** The cached responses, in the order in which they were rendered. */
  readonly #cache = new Map<string, CacheEntry>()
  #cacheBytes = 0
  #nextViewId = 0

  constructor(node: AgentNode, blocking: BlockingQueries) {
    this.#node = node
    this.#blocking = blocking
  }

  /** Runs a blocking query. @param path - The route's path. It stands in for `render` in the cache key. */
  async answer(request: ConsulRequest, path: string, scope: Dependency, render: Render): Promise<ConsulResponse> {
    const view = await this.viewOf(request, scope)
    const dependency: Dependency = scope.startsWith('node:') ? `node:${nodeNameOf(view, request.rest)}` : scope
    const { id, watchers } = this.#stateOf(view)
    const key = cacheKey(id, path, request)
    const subscribe: Subscribe = (wake) => watchers.add(dependency, wake)
    // A waiting request keeps no body: only the cache does, which is bounded.
    const latest = (): Promise<Rendered> =>
      this.#cached(key, dependency === 'all' ? view.index : view.indexOf(dependency), () =>
        renderBody(view, request, render),
      )
    const index = async (): Promise<number> => (await latest()).index
    return this.#blocking.run(request, { index, subscribe }, async () => {
      const near = request.query.get('near')
      const { json, isFilteredByAcl } = near
        ? await renderBody(view, request, render, this.#distanceFrom(near))
        : await latest()
      return { json, headers: { ...aclFilterHeader(isFilteredByAcl), ...this.#consistencyOf(request, view) } }
    })
  }

  /**
   * Without a strong store, `?consistent` is answered from gossip, because load balancers such as Fabio send it by
   * default. A partitioned agent refuses, as Consul does without a leader, so that the client keeps its routes.
   */
  #consistencyOf(request: ConsulRequest, view: CatalogView): Record<string, string> {
    if (view !== this.#node.catalog.view || !isConsistentRead(request)) return {}
    if (this.#blocking.isConnected) return { 'X-Consul-Effective-Consistency': 'stale' }
    throw new ConsulError(
      500,
      'No cluster leader: this agent has lost most of its cluster; omit ?consistent to read its copy',
    )
  }

  #localView(request: ConsulRequest): CatalogView | Promise<CatalogView> {
    const { catalog } = this.#node
    if (catalog.isReady) return catalog.view
    return catalog.ready({ timeoutMs: READY_TIMEOUT_MS, signal: request.signal }).then(() => catalog.view)
  }

  #stateOf(view: CatalogView): { readonly id: number; readonly watchers: KeyedListeners<Dependency> } {
    const known = this.#views.get(view)
    if (known !== undefined) return known
    const state = { id: this.#nextViewId++, watchers: new KeyedListeners<Dependency>() }
    this.#views.set(view, state)
    view.subscribe((changed) => {
      for (const dependency of [...changed, 'all' as const]) state.watchers.notify(dependency)
    })
    return state
  }

  #distanceFrom(near: string): (node: string) => number {
    const origin = near === '_agent' ? this.#node.name : near
    return (name) => (name === origin ? 0 : (this.#node.rtt(name, origin) ?? Number.MAX_VALUE))
  }

  #cached(key: string, viewIndex: number, render: () => Promise<Omit<Rendered, 'index'>>): Promise<Rendered> {
    const old = this.#cache.get(key)
    if (old?.viewIndex === viewIndex) return old.rendered
    const update = async (): Promise<Rendered> => {
      const [body, previous] = await Promise.all([render(), old?.rendered.catch(() => undefined)])
      if (this.#cache.get(key) === entry) this.#charge(entry, key.length + body.json.bytes.length)
      return previous?.json.bytes.equals(body.json.bytes) === true ? previous : { ...body, index: viewIndex }
    }
    const entry: CacheEntry = { viewIndex, bytes: 0, rendered: update() }
    entry.rendered.catch(() => this.#cache.get(key) === entry && this.#evict(key))
    this.#evict(key)
    this.#cache.set(key, entry)
    return entry.rendered
  }

  #charge(entry: CacheEntry, bytes: number): void {
    entry.bytes = bytes + ENTRY_OVERHEAD_BYTES
    this.#cacheBytes += entry.bytes
    for (const [key, oldest] of this.#cache) {
      if (this.#cacheBytes <= MAX_CACHE_BYTES) return
      if (oldest !== entry) this.#evict(key)
    }
  }

  #evict(key: string): void {
    this.#cacheBytes -= this.#cache.get(key)?.bytes ?? 0
    this.#cache.delete(key)
  }
}

function cacheKey(viewId: number, path: string, { rest, query, permissions }: ConsulRequest): string {
  const parts: unknown[] = [viewId, path, rest, mayReadCatalog(permissions) || permissions.rules]
  query.forEach((value, name) => BODY_PARAMETERS.has(name) && parts.push(name, value))
  return JSON.stringify(parts)
}

async function renderBody(
  view: CatalogView,
  request: ConsulRequest,
  render: Render,
  distance?: (node: string) => number,
): Promise<Omit<Rendered, 'index'>> {
  const selection = new CatalogSelection(view, request, distance)
  const json = new CachedJson(stringify(await render(selection, request)))
  return { json, isFilteredByAcl: selection.isFilteredByAcl }
}
