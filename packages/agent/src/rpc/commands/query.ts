import { list, mapOf } from '../../../../hearsay/src/codec/msgpack/containers.ts'
import { blob, bool, int, text, u8 } from '../../../../hearsay/src/codec/msgpack/kinds.ts'
import { struct } from '../../../../hearsay/src/codec/msgpack/struct.ts'
import { NO_BYTES } from '../../../../hearsay/src/codec/msgpack/reader.ts'
import type { QueryAnswer, QueryOptions } from '../../../../hearsay/src/node/queries/query-api.ts'
import { answerBytes, orNil } from '../answer-bytes.ts'
import { ANSWER_RECORD } from '../bodies.ts'
import type { Command } from '../command.ts'

interface QueryRequest {
  FilterNodes: readonly string[]
  FilterTags: ReadonlyMap<string, string>
  RequestAck: boolean
  RelayFactor: number
  /** Nanoseconds; 0 for the default. */
  Timeout: number
  Name: string
  Payload: Uint8Array
}

const NS_PER_MS = 1_000_000

/** Asks every member, or some. Answers follow as records, the last of which says that it is over. */
export const query: Command<QueryRequest> = {
  request: struct<QueryRequest>([
    ['FilterNodes', list(text)],
    ['FilterTags', mapOf(text)],
    ['RequestAck', bool],
    ['RelayFactor', u8],
    ['Timeout', int],
    ['Name', text],
    ['Payload', blob],
  ]),
  run: ({ agent, streams }, request, seq) => {
    streams.assertRoom()
    const running = agent.node.query(request.Name, request.Payload, optionsOf(request))
    const answers = (signal: AbortSignal): typeof running => {
      signal.addEventListener('abort', () => running.end(), { once: true })
      return running
    }
    const record = (Type: string, From: string, Payload: Uint8Array): Uint8Array =>
      answerBytes(seq, '', ANSWER_RECORD, { Type, From, Payload: orNil(Payload) })
    const toRecord = ({ type, from, payload }: QueryAnswer): Uint8Array => record(type, from, payload)
    return { after: () => streams.follow(seq, answers, toRecord, record('done', '', NO_BYTES)) }
  },
}

function optionsOf({ FilterNodes, FilterTags, RequestAck, RelayFactor, Timeout }: QueryRequest): QueryOptions {
  return {
    tags: Object.fromEntries(FilterTags),
    ack: RequestAck,
    relay: RelayFactor,
    ...(FilterNodes.length === 0 ? {} : { nodes: FilterNodes }),
    ...(Timeout === 0 ? {} : { timeoutMs: Timeout / NS_PER_MS }),
  }
}
