import { bool, text } from '../../../../hearsay/src/codec/msgpack/kinds.ts'
import { struct } from '../../../../hearsay/src/codec/msgpack/struct.ts'
import { COORDINATE, type CoordinateBody } from '../../../../hearsay/src/codec/serf/bodies.ts'
import { coordinateBody } from '../../../../hearsay/src/codec/serf/coordinates.ts'
import type { Command } from '../command.ts'

interface CoordinateRequest {
  Node: string
}

interface CoordinateAnswer {
  Coord: CoordinateBody
  /** Whether it is known. */
  Ok: boolean
}

/** Where a member is in the space of round trips. */
export const getCoordinate: Command<CoordinateRequest, CoordinateAnswer> = {
  request: struct<CoordinateRequest>([['Node', text]]),
  body: struct<CoordinateAnswer>([
    ['Coord', COORDINATE],
    ['Ok', bool],
  ]),
  run: ({ agent }, { Node }) => {
    const place = agent.node.coordinate(Node)
    return place === undefined ? {} : { body: { Coord: coordinateBody(place), Ok: true } }
  },
}
