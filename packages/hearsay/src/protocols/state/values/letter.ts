import type { ByteReader } from '../encoding/byte-reader.ts'
import { ByteWriter } from '../encoding/byte-writer.ts'

/** What is said about a value when its hash is not enough. */
export interface Letter {
  readonly name: string
  /** `Crdt.kind`: what is of another kind is never merged. */
  readonly kind: string
  /** An outline asks for what its writer lacks; a delta brings it. */
  readonly content: 'outline' | 'delta'
  /** As in a digest. */
  readonly isBack: boolean
  /** Of the writer's outline. */
  readonly hash: number
  /** An outline or a state. A delta without bytes says that nothing is lacking. */
  readonly bytes: Uint8Array
}

const IS_DELTA = 1
const IS_BACK = 2

/** Name and kind, each behind its length; two flags; the hash; the bytes behind their length. */
export function encodeLetter({ name, kind, content, isBack, hash, bytes }: Letter): Uint8Array {
  const writer = new ByteWriter()
  writer.text(name)
  writer.text(kind)
  writer.byte((content === 'delta' ? IS_DELTA : 0) | (isBack ? IS_BACK : 0))
  writer.integer(hash)
  writer.bytes(bytes)
  return writer.written()
}

/** @throws DecodeError */
export function readLetter(reader: ByteReader): Letter {
  const [name, kind] = [reader.text('the name of a value'), reader.text('the kind of a value')]
  const flags = reader.integer('the flags of a letter', 0, IS_DELTA | IS_BACK)
  const letter: Letter = {
    name,
    kind,
    content: (flags & IS_DELTA) === 0 ? 'outline' : 'delta',
    isBack: (flags & IS_BACK) !== 0,
    hash: reader.integer('a hash'),
    bytes: reader.bytes('what a letter says'),
  }
  reader.end()
  return letter
}
