import { bool, struct, text } from 'hearsay-common/msgpack'
import { COORDINATE, type CoordinateBody, coordinateBody } from 'hearsay-common/msgpack'
import type { RpcCommand } from '../command.ts'

interface CoordinateRequest {
  Node: string
}

interface CoordinateResponse {
  Coord: CoordinateBody
  /** Whether the coordinate is known. */
  Ok: boolean
}

/** Returns a member's network coordinate. */
export const getCoordinate: RpcCommand<CoordinateRequest, CoordinateResponse> = {
  request: struct<CoordinateRequest>([['Node', text]]),
  body: struct<CoordinateResponse>([
    ['Coord', COORDINATE],
    ['Ok', bool],
  ]),
  run: ({ agent }, { Node }) => {
    const coordinate = agent.node.coordinate(Node)
    return coordinate === undefined ? {} : { body: { Coord: coordinateBody(coordinate), Ok: true } }
  },
}
