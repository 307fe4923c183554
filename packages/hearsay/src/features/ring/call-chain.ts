import { type ByteReader, type ByteWriter, HearsayError } from 'hearsay-common'
import { isThenable } from 'hearsay-common/io'

/** A longer chain loses its oldest calls. */
const MAX_CALLS = 32

/** One run of a ring's handler. */
export interface Call {
  readonly ring: string
  readonly key: string
  /** The instance of the member that runs the handler, and the number of the run on that member. */
  readonly instance: string
  readonly id: number
}

/** Undefined in a browser. */
const AsyncLocalStorage = globalThis.process?.getBuiltinModule?.('async_hooks')?.AsyncLocalStorage
const storage = AsyncLocalStorage && new AsyncLocalStorage<readonly Call[]>()
/** Whether some handler is known to be asynchronous. */
let isStorageNeeded = false
/** The chain of the handler whose synchronous part is running. */
let running: readonly Call[] | undefined

/**
 * Returns a function that runs `handle` with the chain of the handlers that wait for it. Requests that `handle` makes then
 * carry the chain. `AsyncLocalStorage` slows down every promise of the process, so it stays in use only for a handler that
 * has returned a promise.
 */
export function withChain<Args extends unknown[]>(
  handle: (...args: Args) => unknown,
  isAsync: boolean,
): (chain: readonly Call[], ...args: Args) => unknown {
  let needsStorage: boolean | undefined = isAsync || undefined
  isStorageNeeded ||= isAsync
  return (chain, ...args) => {
    const outer = running
    running = chain
    try {
      const isStored = needsStorage !== false && storage !== undefined
      const result = isStored ? storage.run(chain, handle, ...args) : handle(...args)
      isStorageNeeded = (needsStorage ||= isThenable(result)) || isStorageNeeded
      if (isStored && !isStorageNeeded && outer === undefined) storage.disable()
      return result
    } finally {
      running = outer
    }
  }
}

/** Returns the chain of the current handler, which is empty outside of one. */
export function currentChain(): readonly Call[] {
  return running ?? storage?.getStore() ?? []
}

/** Appends the call chain to a request: the current handler, and the handlers that are waiting for it. */
export function writeChain(into: ByteWriter): void {
  const chain = currentChain().slice(-MAX_CALLS)
  into.integer(chain.length)
  for (const { ring, key, instance, id } of chain) {
    for (const text of [ring, key, instance]) into.text(text)
    into.integer(id)
  }
}

/** @throws {DecodeError} */
export function readChain(from: ByteReader): Call[] {
  const chain: Call[] = []
  for (let left = from.integer('the number of calls', 0, MAX_CALLS); left > 0; left--)
    chain.push({
      ring: from.text('a ring name'),
      key: from.text('a key'),
      instance: from.text('an instance'),
      id: from.integer('a call id'),
    })
  return chain
}

/** Returns the error `ERR_DEADLOCK` if `holder`, the call that has the requested key, is in the chain. */
export function findCycle(chain: readonly Call[], holder: Call): HearsayError | undefined {
  const start = chain.findIndex(({ instance, id }) => id === holder.id && instance === holder.instance)
  if (start < 0) return undefined
  const names = [...chain.slice(start), holder].map(({ ring, key }) => `"${key}" of ring "${ring}"`)
  const advice = 'use the state directly, or send the request after the handler has returned'
  return new HearsayError('ERR_DEADLOCK', `a handler waits for its own key (${names.join(' → ')}): ${advice}`)
}
