import type { Coordinate } from '../../protocols/membership/coordinates/coordinate.ts'
import type { CoordinateCodec } from '../../protocols/membership/coordinates/coordinates.ts'
import { Reader } from '../msgpack/reader.ts'
import { Writer } from '../msgpack/writer.ts'
import { WireError } from '../wire-error.ts'
import { COORDINATE, type CoordinateBody } from './bodies.ts'

/** The first byte of the payload of an ack. */
const VERSION = 1

/** For all nodes of the process: one is written for each ping. */
const writer = new Writer()

/** A coordinate as the payload of an ack (wire facts, section 14): 130 bytes with eight dimensions. */
export function encodeCoordinate(coordinate: Coordinate): Uint8Array {
  writer.truncate(0)
  writer.byte(VERSION)
  COORDINATE.write(writer, coordinateBody(coordinate))
  return writer.copy()
}

/** A coordinate in Serf's words. */
export function coordinateBody({ vec, error, adjustment, height }: Coordinate): CoordinateBody {
  return { Vec: vec, Error: error, Adjustment: adjustment, Height: height }
}

/** @throws WireError if it is no coordinate, or one of another version */
export function decodeCoordinate(payload: Uint8Array): Coordinate {
  if (payload[0] !== VERSION) throw new WireError('ERR_BAD_VALUE', `a coordinate of version ${payload[0] ?? 'none'}`)
  const { Vec, Error, Adjustment, Height } = COORDINATE.read(new Reader().reset(payload, 1))
  return { vec: Vec, error: Error, adjustment: Adjustment, height: Height }
}

/** The same for the layer, which does not mind why it is none. */
export const coordinateCodec: CoordinateCodec = {
  encode: encodeCoordinate,
  decode: (payload) => {
    try {
      return decodeCoordinate(payload)
    } catch (error) {
      if (error instanceof WireError) return undefined
      throw error
    }
  },
}
