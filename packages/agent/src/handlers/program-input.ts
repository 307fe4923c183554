import type { Member } from 'hearsay'
import { escapeForTerminal } from 'hearsay-common'
import { SCHEMA, toQueryLine, toUserEventLine } from '../http/responses.ts'
import type { HandlerEvent } from './handler-event.ts'
import type { HandlerOptions } from './handler-options.ts'

/** Returns the standard input of a handler. */
export function handlerInput(trigger: HandlerEvent, format: HandlerOptions['format']): string | Uint8Array {
  if (format === 'json') return `${JSON.stringify({ schema: SCHEMA, ...toJson(trigger) })}\n`
  if ('members' in trigger) return trigger.members.map(memberLine).join('')
  return withFinalNewline(trigger.event === 'user' ? trigger.user.payload : trigger.query.payload)
}

function toJson(trigger: HandlerEvent): object {
  if (trigger.event === 'user') return { event: 'user', user: toUserEventLine(trigger.user) }
  return trigger.event === 'query' ? { event: 'query', query: toQueryLine(trigger.query) } : trigger
}

/** Serf's format: name, address without port, role and tags, separated by tabs. */
function memberLine({ name, host, tags }: Member): string {
  const pairs = Object.entries(tags).map(([key, value]) => `${key}=${value}`)
  return `${[escapeField(name), escapeField(host), escapeField(tags['role'] ?? ''), escapeField(pairs.join(','))].join('\t')}\n`
}

/** Serf escapes only these two. Other characters, such as a carriage return, also end a line for some readers. */
function escapeField(text: string): string {
  return escapeForTerminal(text.replaceAll('\t', '\\t').replaceAll('\n', '\\n'))
}

/** Appends a missing newline, as Serf does, because the `read` of most shells needs one. */
function withFinalNewline(payload: Uint8Array): Uint8Array {
  const lacksNewline = payload.length > 0 && payload.at(-1) !== 10
  return lacksNewline ? Buffer.concat([payload, Buffer.from('\n')]) : payload
}
