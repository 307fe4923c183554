import * as Y from 'yjs'
import { type ByteReader, type ByteWriter, DecodeError, type State } from '../../protocols/state/index.ts'

/** What an update says that says nothing. */
const NOTHING = Uint8Array.of(0, 0)

/**
 * What is known of a Yjs document. Yjs numbers the changes of each client and keeps the numbers of what was deleted: the
 * two together are the outline. A change, which needs what came before it, stays an update until somebody wants a document.
 */
export class YjsState implements State<YjsState> {
  #updates: Uint8Array = NOTHING
  #doc: Y.Doc | undefined

  /** The state that an update of Yjs (version 1) is. */
  static of(update: Uint8Array): YjsState {
    const state = new YjsState()
    state.#updates = update
    return state
  }

  /** All that is known, as a document. Nobody edits it but `merge`. */
  get doc(): Y.Doc {
    if (this.#doc === undefined) {
      this.#doc = new Y.Doc()
      Y.applyUpdate(this.#doc, this.#updates)
      this.#updates = NOTHING
    }
    return this.#doc
  }

  /** @throws DecodeError if Yjs finds that an update makes no sense; what it has read by then remains */
  merge(other: YjsState): boolean {
    const update = other.#encode()
    if (this.#doc !== undefined) return hasChanged(this.#doc, () => Y.applyUpdate(this.doc, update))
    if (isNothing(update)) return false
    this.#updates = isNothing(this.#updates) ? update : Y.mergeUpdates([this.#updates, update])
    return true
  }

  writeOutline(into: ByteWriter): void {
    into.bytes(Y.encodeSnapshot(Y.snapshot(this.doc)))
  }

  since(outline: ByteReader): YjsState {
    const snapshot = readBy(outline, 'an outline of Yjs', Y.decodeSnapshot)
    return YjsState.of(Y.encodeStateAsUpdate(this.doc, Y.encodeStateVector(snapshot.sv)))
  }

  write(into: ByteWriter): void {
    into.bytes(this.#encode())
  }

  /** @throws DecodeError */
  static read(from: ByteReader): YjsState {
    return YjsState.of(
      readBy(from, 'an update of Yjs', (update) => {
        Y.decodeUpdate(update) // throws before anything is merged
        return update
      }),
    )
  }

  #encode(): Uint8Array {
    return this.#doc === undefined ? this.#updates : Y.encodeStateAsUpdate(this.#doc)
  }
}

function isNothing(update: Uint8Array): boolean {
  return update.length === 2 && update[0] === 0 && update[1] === 0
}

/** What needs changes that are missing waits for them, and counts as a change: it is a reason to ask. */
function hasChanged(doc: Y.Doc, act: () => void): boolean {
  let isNew = false
  const onUpdate = (): void => {
    isNew = true
  }
  doc.on('update', onUpdate)
  try {
    act()
  } catch (error) {
    throw new DecodeError(`an update of Yjs makes no sense: ${messageOf(error)}`, 0)
  } finally {
    doc.off('update', onUpdate)
  }
  return isNew || doc.store.pendingStructs !== null
}

/** Yjs has no error of its own for bytes that make no sense. */
function readBy<T>(from: ByteReader, what: string, decode: (bytes: Uint8Array) => T): T {
  const bytes = from.bytes(what)
  try {
    return decode(bytes)
  } catch (error) {
    return from.refuse(`${what} cannot be read: ${messageOf(error)}`)
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
