import { type ByteReader, type ByteWriter, DecodeError, errorMessage } from 'hearsay-common'
import * as Y from 'yjs'
import type { CrdtState } from '../../features/crdt/index.ts'
import { CausalContext } from '../../replication/clocks/causal-context.ts'

/** The encoding of an empty Yjs update. */
const EMPTY_UPDATE = Uint8Array.of(0, 0)

/** The CRDT state of a Yjs document. It holds either a whole document or a delta (an encoded Yjs update). */
export class YjsState implements CrdtState<YjsState> {
  /**
   * The updates that have not been applied yet. They are merged in one batch, because merging each on arrival takes
   * quadratic time.
   */
  #updates: Uint8Array[] = []
  #doc: Y.Doc | undefined

  /** Wraps a Yjs update (version 1 encoding) as a state. */
  static of(update: Uint8Array): YjsState {
    const state = new YjsState()
    state.#updates = [update]
    return state
  }

  /** The state as a `Y.Doc`. Only `merge` may modify it. */
  get doc(): Y.Doc {
    if (this.#doc === undefined) {
      this.#doc = new Y.Doc()
      for (const update of this.#updates.splice(0)) Y.applyUpdate(this.#doc, update)
    }
    return this.#doc
  }

  /** @throws {DecodeError} If Yjs rejects the update. The part that was applied before the error remains. */
  merge(other: YjsState): boolean {
    const update = other.#encode()
    if (this.#doc !== undefined) return hasChanged(this.#doc, () => Y.applyUpdate(this.doc, update))
    if (isEmptyUpdate(update)) return false
    this.#updates.push(update)
    return true
  }

  /** Returns the size of `delta` in bytes, or -1 if `delta` contains only deletions. */
  growth(delta: YjsState): number {
    const update = delta.#encode()
    return update[0] === 0 ? -1 : update.length
  }

  /**
   * Re-encodes `own`, which holds this node's merged updates. The result omits deleted content, and lists all of the
   * document's deletions.
   */
  compact(own: YjsState): YjsState {
    const others = Y.decodeStateVector(Y.encodeStateVector(this.doc))
    const { from } = Y.parseUpdateMeta(own.#encode())
    for (const [client, clock] of from) others.set(client, clock)
    return YjsState.of(Y.encodeStateAsUpdate(this.doc, Y.encodeStateVector(others)))
  }

  includes(other: YjsState): boolean {
    return !clocksOf(this.#encode()).merge(clocksOf(other.#encode()))
  }

  writeSummary(into: ByteWriter): void {
    into.bytes(Y.encodeSnapshot(Y.snapshot(this.doc)))
  }

  since(summary: ByteReader): YjsState {
    const snapshot = decodeWith(summary, 'a Yjs snapshot', Y.decodeSnapshot)
    return YjsState.of(Y.encodeStateAsUpdate(this.doc, Y.encodeStateVector(snapshot.sv)))
  }

  write(into: ByteWriter): void {
    into.bytes(this.#encode())
  }

  /** @throws DecodeError */
  static read(from: ByteReader): YjsState {
    return YjsState.of(
      decodeWith(from, 'a Yjs update', (update) => {
        Y.decodeUpdate(update) // validates the update before anything is merged
        return update
      }),
    )
  }

  #encode(): Uint8Array {
    if (this.#doc !== undefined) return Y.encodeStateAsUpdate(this.#doc)
    if (this.#updates.length > 1) this.#updates = [Y.mergeUpdates(this.#updates)]
    return this.#updates[0] ?? EMPTY_UPDATE
  }
}

/** Returns the Yjs clock ranges of the items that an update inserts or deletes, grouped by client. */
function clocksOf(update: Uint8Array): CausalContext {
  const { structs, ds } = Y.decodeUpdate(update)
  const clocks = new CausalContext()
  for (const struct of structs)
    if (!(struct instanceof Y.Skip))
      clocks.add(`+${struct.id.client}`, struct.id.clock, struct.id.clock + struct.length - 1)
  for (const [client, ranges] of ds.clients)
    for (const { clock, len } of ranges) clocks.add(`-${client}`, clock, clock + len - 1)
  return clocks
}

function isEmptyUpdate(update: Uint8Array): boolean {
  return update.length === 2 && update[0] === 0 && update[1] === 0
}

/**
 * Runs `action` and returns whether it changed the document. Also returns true if Yjs is missing earlier updates,
 * because a true result makes anti-entropy fetch them.
 */
function hasChanged(doc: Y.Doc, action: () => void): boolean {
  let isNew = false
  const onUpdate = (): void => {
    isNew = true
  }
  doc.on('update', onUpdate)
  try {
    action()
  } catch (error) {
    throw new DecodeError(`invalid Yjs update: ${errorMessage(error)}`, 0)
  } finally {
    doc.off('update', onUpdate)
  }
  return isNew || doc.store.pendingStructs !== null
}

/** Converts the generic errors that Yjs throws for malformed input into a DecodeError. */
function decodeWith<T>(from: ByteReader, label: string, decode: (bytes: Uint8Array) => T): T {
  const bytes = from.bytes(label)
  try {
    return decode(bytes)
  } catch (error) {
    return from.fail(`cannot decode ${label}: ${errorMessage(error)}`)
  }
}
