import type { Channel, Env, PeerId } from '../../core/env.ts'
import { BYTES, FLAG, HASH, list, optional, record, TEXT, UINT } from '../../core/fields.ts'
import type { Layer } from '../../core/layer.ts'
import type { Message } from '../../core/message.ts'
import type { Protocol } from '../../core/protocol.ts'

/** The tags of the messages about stored copies. */
export const COPIES_TAGS = { list: 0, listing: 1, read: 2, page: 3, refusal: 4 } as const

/** The maximum number of copies in a {@link Listing}. A folder has about one for each worker. */
export const MAX_COPIES = 1024
/** The maximum number of rows in a {@link Page}. */
export const MAX_PAGE_ROWS = 1024
/** More entries than this do not fit in a reserve file. */
const MAX_UNSAVED = 32_768

/** One row of a copy's storage. */
export interface Row {
  readonly key: string
  readonly value: Uint8Array
}

/** Asks which copies of a store or CRDT a member's data directory has. */
export interface ListRequest extends Message {
  readonly tag: typeof COPIES_TAGS.list
  readonly id: number
  /** The folder of the store or CRDT, relative to the data directory. */
  readonly folder: string
  /** Whether the request is a datagram. If so, a short response is one too. */
  readonly isDatagram: boolean
}

/** The response to a {@link ListRequest}. */
export interface Listing extends Message {
  readonly tag: typeof COPIES_TAGS.listing
  readonly id: number
  /** Is equal for the members that share a data directory. */
  readonly directory: string
  readonly copies: readonly string[]
  /** The copy that the member has open. `opening` changes whenever the member opens a copy again. */
  readonly open?: { readonly copy: string; readonly opening: number } | undefined
}

/** Asks for the rows of a closed copy, starting at the key `from`. */
export interface ReadRequest extends Message {
  readonly tag: typeof COPIES_TAGS.read
  readonly id: number
  readonly folder: string
  readonly copy: string
  readonly from: string
  /** Ends the page before the key `to`. If the page has this hash, the requester has its rows already. */
  readonly known?: { readonly to: string; readonly hash: Uint8Array } | undefined
}

/** The response to a {@link ReadRequest}. */
export interface Page extends Message {
  readonly tag: typeof COPIES_TAGS.page
  readonly id: number
  /** The hash of the copy's first page, which has its header. It changes when the copy does. */
  readonly revision: Uint8Array
  /** Undefined if the rows have the hash in the request. */
  readonly rows?: readonly Row[] | undefined
  /** The key at which the next page starts, or the empty string after the last page. */
  readonly next: string
  /** The entries of the copy's reserve file. Only the last page has them. */
  readonly unsaved: readonly Uint8Array[]
  /** Whether the reserve file had no room for an entry. */
  readonly hasGap: boolean
}

/** Why a member has not served a request. */
export const REFUSALS = {
  /** The member is opening or closing the replica, or is reading too many copies. */
  later: 0,
  /** Another process has locked the copy. */
  locked: 1,
  /** The copy has been removed, or merged into another one. */
  gone: 2,
  unreadable: 3,
} as const

/** The response to a request that the member has not served. */
export interface Refusal extends Message {
  readonly tag: typeof COPIES_TAGS.refusal
  readonly id: number
  /** One of {@link REFUSALS}. */
  readonly reason: number
  /** What is wrong with an unreadable copy. */
  readonly problem: string
}

/** Any response. It has the `id` of its request. */
export type CopiesResponse = Listing | Page | Refusal
/** Any message about stored copies. */
export type CopiesMessage = ListRequest | ReadRequest | CopiesResponse

/** The event of the {@link CopiesLayer}. */
export interface CopiesEvent {
  readonly type: 'received'
  readonly from: PeerId
  readonly message: CopiesMessage
}

/** Lists and reads the copies of stores and CRDTs in the members' data directories. */
export const COPIES_PROTOCOL: Protocol<CopiesMessage, CopiesEvent> = {
  name: 'stored_copies',
  id: 51,
  version: 1,
  tags: COPIES_TAGS,
  codecs: {
    [COPIES_TAGS.list]: record({ id: UINT, folder: TEXT, isDatagram: FLAG }),
    [COPIES_TAGS.listing]: record({
      id: UINT,
      directory: TEXT,
      copies: list(TEXT, MAX_COPIES),
      open: optional(record({ copy: TEXT, opening: UINT })),
    }),
    [COPIES_TAGS.read]: record({
      id: UINT,
      folder: TEXT,
      copy: TEXT,
      from: TEXT,
      known: optional(record({ to: TEXT, hash: HASH })),
    }),
    [COPIES_TAGS.page]: record({
      id: UINT,
      revision: HASH,
      rows: optional(list(record({ key: TEXT, value: BYTES }), MAX_PAGE_ROWS)),
      next: TEXT,
      unsaved: list(BYTES, MAX_UNSAVED),
      hasGap: FLAG,
    }),
    [COPIES_TAGS.refusal]: record({ id: UINT, reason: UINT, problem: TEXT }),
  },
  /** A page can end with the whole state of a CRDT. */
  maxMessageBytes: 40 * 1024 * 1024,
  trafficClass: ({ tag }) => (tag === COPIES_TAGS.page ? 'bulk' : 'messages'),
}

/** Has no messages. A member advertises this protocol if it has a data directory, so that only such members are asked. */
export const DIRECTORY_PROTOCOL: Protocol = { name: 'data_directory', id: 52, version: 1, tags: {}, codecs: {} }

/** The layer that carries the messages. The client and the server need the disk, so they are outside it. */
export class CopiesLayer implements Layer<CopiesMessage> {
  readonly eventTypes: readonly string[] = []
  readonly #env: Env<CopiesMessage, CopiesEvent>

  constructor(env: Env<CopiesMessage, CopiesEvent>) {
    this.#env = env
  }

  send(to: PeerId, message: CopiesMessage, channel: Channel): void {
    if (to === this.#env.self) this.onMessage(to, message)
    else this.#env.send(to, message, channel)
  }

  start(): void {}

  onMessage(from: PeerId, message: CopiesMessage): void {
    this.#env.emit({ type: 'received', from, message })
  }

  onTimer(): void {}

  onEvent(): void {}
}

/** Sends a message of {@link COPIES_PROTOCOL}. */
export type Send = CopiesLayer['send']
