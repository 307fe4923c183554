import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from 'hearsay-common'
import { ApiError, type ApiServer } from './api-server.ts'
import { keyOf, type KubeObject, type Resource } from './objects.ts'

interface Page<T> {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string }
  readonly items: readonly T[]
}

type WatchEvent<T> =
  | { readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK'; readonly object: T }
  | { readonly type: 'ERROR'; readonly object: { readonly code: number; readonly message: string } }

const MIN_RETRY_MS = 200
const MAX_RETRY_MS = 10_000

/**
 * A local copy of all Kubernetes objects of one resource type, kept up to date through the API's `list` and `watch`
 * requests. If a request fails, the last copy is kept.
 */
export class ObjectCache<T extends KubeObject> {
  objects: Map<string, T> = new Map()
  /** Whether the cache is fully loaded and is receiving updates from the server. */
  isCurrent = false
  /** The reason why the cache is out of date. Undefined while it is up to date or still loading. */
  error: string | undefined
  readonly #resource: Resource
  readonly #onChange: (object?: T) => void

  /**
   * @param onChange - Called twice per change: first with the old object, then with the new one. A call without an
   *   argument means that any object may have changed.
   */
  constructor(resource: Resource, onChange: (object?: T) => void) {
    this.#resource = resource
    this.#onChange = onChange
  }

  /** Keeps the cache in sync with the server until the signal aborts. Never rejects. */
  async follow(api: ApiServer, signal: AbortSignal): Promise<void> {
    let version: string | undefined
    for (let failures = 0; !signal.aborted; ) {
      try {
        version = await this.#watch(api, version ?? (await this.#list(api)))
        failures = 0
      } catch (error) {
        version = undefined
        const isCompacted = error instanceof ApiError && error.status === 410 && failures === 0
        failures++
        if (!isCompacted) this.#setError(`cannot follow ${this.#resource}: ${errorMessage(error)}`)
      }
      const delayMs = Math.min(MAX_RETRY_MS, MIN_RETRY_MS * 2 ** failures) * (1 - Math.random() / 2)
      await sleep(Math.ceil(delayMs), undefined, { signal }).catch(() => {})
    }
  }

  async #list(api: ApiServer): Promise<string> {
    const objects = new Map<string, T>()
    let page: Page<T> | undefined
    do {
      page = (await api.list(this.#resource, page?.metadata.continue ?? '')) as Page<T>
      for (const object of page.items) objects.set(keyOf(object), trim(object))
    } while ((page.metadata.continue ?? '') !== '')
    this.objects = objects
    this.#onChange()
    return page.metadata.resourceVersion
  }

  /**
   * Applies the events of one watch, starting after version `from`.
   * @returns The version at which to start the next watch.
   */
  async #watch(api: ApiServer, from: string): Promise<string> {
    let version = from
    const events = (await api.watch(this.#resource, from)) as AsyncIterable<WatchEvent<T>>
    this.#setError(undefined)
    for await (const { type, object } of events) {
      if (type === 'ERROR') throw new ApiError(object.code, object.message)
      version = object.metadata.resourceVersion ?? version
      if (type === 'BOOKMARK') continue
      this.#onChange(this.objects.get(keyOf(object)) ?? object)
      if (type === 'DELETED') this.objects.delete(keyOf(object))
      else this.objects.set(keyOf(object), trim(object))
      this.#onChange(object)
    }
    return version
  }

  #setError(error: string | undefined): void {
    if (error === undefined && this.isCurrent) return
    this.error = error
    this.isCurrent = error === undefined
    this.#onChange()
  }
}

/** Removes Kubernetes' `managedFields` metadata, which is often larger than the rest of the object. */
function trim<T extends KubeObject>(object: T): T {
  Reflect.deleteProperty(object.metadata, 'managedFields')
  return object
}
