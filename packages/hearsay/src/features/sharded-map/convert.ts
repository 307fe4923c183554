import { badOption, type ByteReader, encodeUtf8, errorMessage, sameBytes } from 'hearsay-common'
import { encodeValue } from '../../plugin-api/codec.ts'
import { writerFor } from '../ring/index.ts'
import type { MapService } from './map-service.ts'
import { CODECS, CONVERSIONS } from './wire.ts'

/**
 * Handles a call of `CODEC_METHOD`. An operator's node does not have the map's codec, so a member converts values for
 * it. The response has the direction, and then the encoded value. For `toJson`, it instead has the codec,
 * whether the JSON would encode to the same value again, and the JSON.
 * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_UNDECODABLE`
 */
export function convert(service: MapService, request: ByteReader): Uint8Array {
  const codec = service.codecName
  const direction = request.integer('a conversion', 0, 1)
  const input = request.rest()
  const writer = writerFor()
  writer.integer(direction)
  if (direction === CONVERSIONS.fromInput) {
    writer.raw(fromInput(service, input))
    return writer.toBytes()
  }
  const json = encodeUtf8(toJson(service.decode(input)))
  let isExact = codec !== 'custom' && codec !== 'structured'
  try {
    isExact ||= sameBytes(fromInput(service, json), input)
  } catch {
    // The codec takes a type that JSON lacks.
  }
  for (const number of [CODECS.indexOf(codec), Number(isExact)]) writer.integer(number)
  writer.raw(json)
  return writer.toBytes()
}

/** Encodes an operator's input, which is JSON unless the map has text or bytes. */
function fromInput(service: MapService, input: Uint8Array): Uint8Array {
  const codec = service.codecName
  if (codec === 'bytes') return input
  let value: unknown
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: codec === 'text' }).decode(input)
    value = codec === 'text' ? text : JSON.parse(text)
  } catch (error) {
    const wanted = codec === 'text' ? 'UTF-8 text' : `JSON, such as 12 or '"on"'`
    throw badOption(`a value of ${service.subject} must be ${wanted}: ${errorMessage(error)}`)
  }
  return encodeValue(service.codec, value)
}

/** Returns a value as JSON for people. Maps, sets and bytes become arrays, and big integers strings. */
function toJson(value: unknown): string {
  const replace = (_key: string, part: unknown): unknown => {
    if (typeof part === 'bigint') return String(part)
    return part instanceof Map || part instanceof Set || part instanceof Uint8Array ? [...part] : part
  }
  return JSON.stringify(value ?? null, replace)
}
