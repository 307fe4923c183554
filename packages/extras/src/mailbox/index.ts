import {
  checkName,
  checkOptions,
  choices,
  HearsayError,
  integers,
  type OptionTable,
  resolveOptions,
  type Rules,
  typesOf,
} from 'hearsay/core'
import {
  alreadyOpen,
  CODEC,
  type Plugin,
  resolveCodec,
  STORE_DEFAULTS,
  type TypedCodec,
  WAIT_RULES,
} from 'hearsay/plugin-api'
import { store } from 'hearsay/plugins'
import type { MailboxOptions } from './api.ts'
import { Mailbox, type MailboxSettings } from './mailbox.ts'
import { RECORD_CODEC, RECORD_OVERHEAD_BYTES } from './records.ts'

export type * from './api.ts'
export type { Mailbox } from './mailbox.ts'

/** The method that {@link mailbox} adds to a node. */
export interface MailboxApi {
  /** Opens a mailbox whose values have the type `T`. */
  mailbox<T>(name: string, options: MailboxOptions & { readonly codec: TypedCodec<T> }): Promise<Mailbox<T>>
  /** Opens a mailbox of strings. */
  mailbox(name: string, options: MailboxOptions & { readonly codec: 'text' }): Promise<Mailbox<string>>
  /**
   * Opens a mailbox, which holds the messages of any number of recipients. Its data is in the replicated store
   * `mailbox:NAME`.
   *
   * @param name - 1 to 100 bytes of UTF-8.
   * @throws {HearsayError} The same errors as `node.store()`.
   * @throws {HearsayError} `ERR_BAD_OPTION` if a numeric option is out of range.
   */
  mailbox(name: string, options?: MailboxOptions): Promise<Mailbox>
}

const DAY_MS = 86_400_000
const MAX_MESSAGE_BYTES = 1_048_576
const SETTINGS: OptionTable<MailboxSettings> = {
  replicas: [2, integers(1, 64)],
  ttlMs: [7 * DAY_MS, integers(1, 3650 * DAY_MS)],
  dedupeMs: [DAY_MS, integers(1, 3650 * DAY_MS)],
  maxMessageBytes: [65_536, integers(0, MAX_MESSAGE_BYTES)],
  maxMessages: [10_000, integers(1, 1_000_000)],
}
const RULES: Rules<MailboxOptions> = {
  ...typesOf(resolveOptions<MailboxSettings>('mailbox', {}, SETTINGS)),
  durable: ['string', 'object', choices(false)],
  store: 'object',
  codec: CODEC,
  signal: WAIT_RULES.signal,
}
const { maxValueBytes: _maxValueBytes, ...STORE_RULES } = typesOf(STORE_DEFAULTS)

/**
 * Store-and-forward messaging for recipients that are often offline. Messages are replicated, deduplicated by id, and
 * kept until they are acknowledged or reported as expired. The plugin adds `node.mailbox()`.
 *
 * @example
 * const node = await createNode({ plugins: [mailbox()] })
 * const mail = await node.mailbox('chat', { durable: '/var/lib/chat/mail', replicas: 1 })
 * await mail.send('bob', 'hello', { id: 'alice/1' })
 */
export function mailbox(...none: []): Plugin<MailboxApi> {
  if (none.length > 0)
    throw new HearsayError('ERR_BAD_OPTION', 'mailbox() takes no options: pass them to node.mailbox(name, options)')
  return {
    name: 'mailbox',
    setup(context) {
      const stores = context.use(store())
      const mailboxes = new Set<Mailbox<unknown>>()
      context.diagnose(() => [...mailboxes].flatMap((open) => Mailbox.findingsOf(open)))
      return {
        async mailbox(name: string, options: MailboxOptions = {}) {
          checkName('mailbox', name, 100)
          const { durable, signal, codec, store: storeSettings = {}, ...rest } = checkOptions(options, RULES)
          checkOptions(storeSettings, STORE_RULES, 'store')
          const settings = resolveOptions<MailboxSettings>('mailbox', rest, SETTINGS)
          const values = resolveCodec(codec)
          if (stores.stores().some((open) => open.name === `mailbox:${name}`)) throw alreadyOpen('mailbox', name)
          const records = await stores.store(`mailbox:${name}`, {
            ...storeSettings,
            durable,
            signal,
            codec: RECORD_CODEC,
            conflicts: { '': 'all' },
            maxValueBytes: MAX_MESSAGE_BYTES + RECORD_OVERHEAD_BYTES,
          })
          const opened = await Mailbox.open(context, name, records, settings, values)
          if (!opened.isClosed) mailboxes.add(opened)
          records.on('close', () => mailboxes.delete(opened))
          return opened as never
        },
      }
    },
  }
}
