import { errorMessage, HearsayError } from 'hearsay-common'
import { detached, safely } from 'hearsay-common/io'
import * as Y from 'yjs'
import type { ReplicaContext } from '../../features/crdt/index.ts'
import { YjsState } from './yjs-state.ts'

/** The Yjs transaction origin for updates from a peer, or from another handle on this node. */
const REMOTE_ORIGIN = Symbol('others')
/**
 * The origin for such an update while the document holds back updates that the application has applied too early. Yjs
 * applies those in the same transaction, so its result has to be replicated.
 */
const MIXED_ORIGIN = Symbol('others and held back')
/** The documents that are applying an update from the replica. No caller could catch their errors. */
const receiving = new WeakSet<Y.Doc>()
/** The maximum nesting depth of a value. Deeper values could overflow the stack in Yjs, which breaks the `Y.Doc`. */
const MAX_DEPTH = 256

/**
 * A Yjs document for collaborative editing, replicated by hearsay.
 *
 * Source: Nicolaescu, Jahns, Derntl, Klamma, "Near real-time peer-to-peer shared editing on extensible data types",
 * GROUP 2016.
 *
 * @example
 * const notes = node.crdt('notes', YjsDocument)
 * notes.value.doc.getText('page').insert(0, 'hello')
 */
export class YjsDocument {
  static readonly kind = 'yjs'
  static readonly State: typeof YjsState = YjsState
  readonly #context: ReplicaContext<YjsState>
  readonly #shared: Y.Doc
  #doc: Y.Doc | undefined

  constructor(context: ReplicaContext<YjsState>) {
    this.#context = context
    this.#shared = context.state.doc
  }

  /**
   * The `Y.Doc` to edit or to bind to an editor. An edit throws `ERR_TOO_LARGE` if the document would exceed 8 MiB. It
   * throws `ERR_NOT_PLAIN` if a value is nested more than 256 levels deep, and `ERR_CLOSED` after `close()`. Yjs cannot
   * roll back a failed edit, so the `Y.Doc` then refuses all further edits. Read this property again to get a new
   * `Y.Doc` without the failed edit.
   */
  get doc(): Y.Doc {
    this.#doc ??= this.#mirror()
    return this.#doc
  }

  /**
   * Creates this handle's own copy of the shared document, so that closing the handle does not affect other handles.
   */
  #mirror(): Y.Doc {
    const doc = new Y.Doc()
    // Check that Yjs still has the private field `_transaction`, because `refuseEdits()` depends on it. Without the
    // field, edits of a detached document would be lost without an error.
    if (Reflect.get(doc, '_transaction') !== null)
      throw new HearsayError(
        'ERR_UNSUPPORTED',
        'this version of Yjs is not supported: upgrade hearsay, or install yjs@13.6',
      )
    Y.applyUpdate(doc, Y.encodeStateAsUpdate(this.#shared), REMOTE_ORIGIN)
    const unfollow = follow(this.#shared, new WeakRef(doc))
    const attempt = (origin: unknown, step: () => void): void => {
      try {
        if (origin !== REMOTE_ORIGIN) step()
      } catch (error) {
        this.#doc = undefined
        unfollow()
        refuseEdits(doc, error)
        if (!receiving.has(doc)) throw error
        const message = `a Yjs document is detached, because an edit was refused (${errorMessage(error)}): read \`doc\` again`
        process.emitWarning(message, 'HearsayWarning', (error as HearsayError).code)
      }
    }
    doc.on('afterTransactionCleanup', (transaction) => attempt(transaction.origin, () => checkDepth(transaction)))
    doc.on('update', (update, origin) => attempt(origin, () => this.#context.apply(YjsState.of(update))))
    return doc
  }
}

/** @throws {HearsayError} `ERR_NOT_PLAIN` if a transaction has inserted a value that is nested too deeply. */
function checkDepth({ doc, beforeState, afterState }: Y.Transaction): void {
  const isTooDeep = (value: unknown, room: number): boolean =>
    typeof value === 'object' &&
    value !== null &&
    !ArrayBuffer.isView(value) &&
    (room < 0 || Object.values(value).some((inner) => isTooDeep(inner, room - 1)))
  for (const [client, end] of afterState) {
    const start = beforeState.get(client) ?? 0
    const structs = doc.store.clients.get(client) ?? []
    for (const { id, content } of start < end ? (structs.slice(Y.findIndexSS(structs, start)) as Y.Item[]) : []) {
      const { arr, embed, value } = (content ?? {}) as Partial<Y.ContentAny & Y.ContentEmbed & Y.ContentFormat>
      if (isTooDeep(arr?.slice(Math.max(0, start - id.clock)) ?? [embed, value], MAX_DEPTH))
        throw new HearsayError(
          'ERR_NOT_PLAIN',
          `a value in a Yjs document is nested over ${MAX_DEPTH} levels deep: flatten it`,
        )
    }
  }
}

/** Forwards updates from `shared` to `follower`, until `follower` is garbage collected. */
function follow(shared: Y.Doc, follower: WeakRef<Y.Doc>): () => void {
  const onUpdate = (update: Uint8Array): void => {
    const doc = follower.deref()
    if (doc === undefined) return shared.off('update', onUpdate)
    const origin = (doc.store.pendingStructs ?? doc.store.pendingDs) === null ? REMOTE_ORIGIN : MIXED_ORIGIN
    const isNested = receiving.has(doc)
    receiving.add(doc)
    detached(() => safely(() => Y.applyUpdate(doc, update, origin)))
    if (!isNested) receiving.delete(doc)
  }
  shared.on('update', onUpdate)
  return () => shared.off('update', onUpdate)
}

/**
 * Makes a document read-only after an edit has failed. Peers never receive the failed edit, and later edits could
 * depend on it.
 */
function refuseEdits(doc: Y.Doc, cause: unknown): void {
  doc.on('beforeTransaction', () => {
    Object.assign(doc, { _transaction: null }) // otherwise Yjs would add the next edit to this transaction, without an event
    const message = `this Y.Doc is detached, because an edit was refused (${errorMessage(cause)}): read \`doc\` again`
    throw new HearsayError('ERR_CLOSED', message, { cause })
  })
}
