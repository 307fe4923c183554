import type { HearsayNode } from 'hearsay'
import { rumor, type RumorPluginOptions } from 'hearsay-extras'

/** The language value that marks an item as meant for the whole country. */
export const ALL_LANGUAGES = '*'

/** An item of content. Its language and id must not contain a line break. */
export interface Item {
  readonly language: string
  readonly id: string
  readonly body: string
}

/**
 * The rumor settings. To forward an item, a server offers the item's id to ten peers. It sends the body only to the
 * peers that lack the item.
 */
export const GOSSIP = { mode: 'push', stop: 'blind-counter', k: 10, bodies: 'on-request' } as const

/** Encodes an item. The language comes first, so that a server can route the item without parsing the rest. */
export function encodeItem({ language, id, body }: Item): Uint8Array {
  return Buffer.from(`${language}\n${id}\n${body}`)
}

/** Returns `undefined` if the payload is not an item. */
export function decodeItem(payload: Uint8Array): Item | undefined {
  const [, language, id, body] = /^([^\n]*)\n([^\n]*)\n(.*)$/s.exec(new TextDecoder().decode(payload)) ?? []
  return language === undefined || id === undefined || body === undefined ? undefined : { language, id, body }
}

/**
 * Returns how strongly a server prefers a peer: 1 for the same language, otherwise 0. It could be extended to give
 * related languages a value in between.
 */
export function affinity(own: string, other: string | undefined): number {
  return own === other ? 1 : 0
}

/** Returns whether an item is meant for the speakers of a language. */
export function isRelevant(payload: Uint8Array, language: string): boolean {
  const audience = new TextDecoder().decode(payload.subarray(0, Math.max(0, payload.indexOf(0x0a))))
  return audience === language || audience === ALL_LANGUAGES
}

/** A node that was created with {@link serverOptions}. */
export type Server = HearsayNode<[ReturnType<typeof rumor>]>

/**
 * Returns the options for a server whose users all speak the same language.
 *
 * The server gossips mostly with servers of the same language, and forwards only relevant items. A fraction of its
 * gossip calls (`uniformShare`) goes to servers of any language. Those calls carry national items across languages, and
 * give each server a sample of the items in other languages.
 *
 * @example
 * import { onItem, publishItem, serverOptions } from './app.ts'
 * const cluster = { bind: '0.0.0.0:7946', join: '10.0.0.1', key: process.env['HEARSAY_KEY'] }
 * const server = await createNode({ ...cluster, ...serverOptions('Tamil') })
 * onItem(server, (item) => console.log(item.body))
 * await publishItem(server, { language: 'Tamil', id: 'p1', body: 'வணக்கம்' })
 */
export function serverOptions(
  language: string,
  overrides: RumorPluginOptions = {},
): { tags: Record<string, string>; plugins: [ReturnType<typeof rumor>] } {
  const plugin = rumor({
    ...GOSSIP,
    weight: ({ tags }) => affinity(language, tags['language']),
    forward: (payload) => isRelevant(payload, language),
    ...overrides,
  })
  return { tags: { language }, plugins: [plugin] }
}

/** Starts spreading an item. */
export async function publishItem(server: Server, item: Item): Promise<void> {
  await server.rumor.publish(encodeItem(item))
}

/**
 * Calls a listener for each item that reaches a server, in any language. The listener also gets the server's own items.
 */
export function onItem(server: Server, listener: (item: Item) => void): void {
  server.rumor.on('message', ({ payload }) => {
    const item = decodeItem(payload)
    if (item !== undefined) listener(item)
  })
}
