import type { Member } from '../../../hearsay/src/node/api.ts'
import { SCHEMA, toQueryLine, toUserEventLine } from '../http/shapes.ts'
import type { HandlerOptions } from './handler-options.ts'
import type { Occurrence } from './occurrence.ts'

/** What a handler finds on its standard input. */
export function inputOf(occurrence: Occurrence, format: HandlerOptions['format']): string | Uint8Array {
  if (format === 'json') return `${JSON.stringify({ schema: SCHEMA, ...jsonOf(occurrence) })}\n`
  if ('members' in occurrence) return occurrence.members.map(memberLine).join('')
  return endedLine(occurrence.event === 'user' ? occurrence.user.payload : occurrence.query.payload)
}

function jsonOf(occurrence: Occurrence): object {
  if (occurrence.event === 'user') return { event: 'user', user: toUserEventLine(occurrence.user) }
  return occurrence.event === 'query' ? { event: 'query', query: toQueryLine(occurrence.query) } : occurrence
}

/** As Serf writes it: name, address without port, role, tags, between tabs. */
function memberLine({ name, host, tags }: Member): string {
  const pairs = Object.entries(tags).map(([key, value]) => `${key}=${value}`)
  return `${[clean(name), host, clean(tags['role'] ?? ''), clean(pairs.join(','))].join('\t')}\n`
}

function clean(text: string): string {
  return text.replaceAll('\t', '\\t').replaceAll('\n', '\\n')
}

/** `read` of most shells needs the end of the line, so Serf writes one where a payload has none. */
function endedLine(payload: Uint8Array): Uint8Array {
  const isOpen = payload.length > 0 && payload.at(-1) !== 10
  return isOpen ? Buffer.concat([payload, Buffer.from('\n')]) : payload
}
