import { decodeUtf8, encodeUtf8 } from 'hearsay-common'
import { encodeValue, mapOf, MsgpackReader, text } from 'hearsay-common/msgpack'

/** The first byte of member metadata that contains tags. Old Serf versions send a plain role name without this byte. */
const MAGIC = 0xff

const TAGS = mapOf(text)

/**
 * Encodes tags as member metadata: the byte `ff`, then a sorted map. Equal tags give equal bytes. The caller must check
 * the limit of 512 bytes.
 */
export function encodeTags(tags: Readonly<Record<string, string>>): Uint8Array {
  const entries = Object.entries(tags).sort(([a], [b]) => compareBytes(encodeUtf8(a), encodeUtf8(b)))
  const packed = encodeValue(TAGS, new Map(entries))
  const meta = new Uint8Array(1 + packed.length)
  meta[0] = MAGIC
  meta.set(packed, 1)
  return meta
}

/**
 * Decodes tags from member metadata. Metadata without the `ff` prefix is a role name, as sent before Serf protocol 3.
 * Empty metadata yields no tags, whereas Serf would show an empty role.
 * @returns An object without a prototype, because a tag may be named "__proto__".
 * @throws WireError if the map is malformed
 */
export function decodeTags(meta: Uint8Array): Record<string, string> {
  const tags = Object.create(null) as Record<string, string>
  if (meta.length === 0) return tags
  if (meta[0] !== MAGIC) tags['role'] = decodeUtf8(meta)
  else for (const [key, value] of TAGS.read(new MsgpackReader().reset(meta, 1))) tags[key] = value
  return tags
}

function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shorter = Math.min(a.length, b.length)
  for (let i = 0; i < shorter; i++) if (a[i] !== b[i]) return (a[i] as number) - (b[i] as number)
  return a.length - b.length
}
