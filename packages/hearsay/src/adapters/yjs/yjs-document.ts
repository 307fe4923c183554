import * as Y from 'yjs'
import { safely } from '../../node/safely.ts'
import type { Cell } from '../../protocols/state/index.ts'
import { YjsState } from './yjs-state.ts'

/** Marks what comes from others, or from elsewhere in this node. */
const OTHERS = Symbol('others')

/**
 * Text and other things that several people edit at once: a document of Yjs (Nicolaescu, Jahns, Derntl, Klamma, "Near
 * real-time peer-to-peer shared editing on extensible data types", GROUP 2016), kept the same by hearsay.
 */
export class YjsDocument {
  static readonly kind = 'yjs'
  static readonly State: typeof YjsState = YjsState
  readonly #cell: Cell<YjsState>
  readonly #shared: Y.Doc
  #doc: Y.Doc | undefined

  constructor(cell: Cell<YjsState>) {
    this.#cell = cell
    this.#shared = cell.state.doc
  }

  /** The document, to edit, and to bind to editors. */
  get doc(): Y.Doc {
    this.#doc ??= this.#mirror()
    return this.#doc
  }

  /** A document of its own, so that one part of a program can close its value while another goes on. */
  #mirror(): Y.Doc {
    const doc = new Y.Doc()
    Y.applyUpdate(doc, Y.encodeStateAsUpdate(this.#shared), OTHERS)
    follow(this.#shared, new WeakRef(doc))
    doc.on('update', (update: Uint8Array, origin: unknown) => {
      if (origin !== OTHERS) this.#cell.apply(YjsState.of(update))
    })
    return doc
  }
}

/** Brings what changes in one document into another, as long as anybody has that: nobody says when a value is closed. */
function follow(shared: Y.Doc, follower: WeakRef<Y.Doc>): void {
  const onUpdate = (update: Uint8Array): void => {
    const doc = follower.deref()
    if (doc === undefined) shared.off('update', onUpdate)
    else safely(() => Y.applyUpdate(doc, update, OTHERS))
  }
  shared.on('update', onUpdate)
}
