import type { Occurrence } from './occurrence.ts'

/** What a handler is told of its agent. */
export interface HandlerAgent {
  readonly name: string
  readonly tags: Readonly<Record<string, string>>
  /** Where it answers over HTTP, if it does. */
  readonly httpAddress: string | undefined
}

/**
 * The environment of a handler: that of the agent, without the agent's own settings, of which one may be a key, and with
 * what has happened, by the names that Serf gives it and by ours.
 */
export function environmentOf(occurrence: Occurrence, agent: HandlerAgent): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('HEARSAY_'))
  const told = Object.entries({ ...tagsOf(agent), ...namesOf(occurrence), ...selfOf(agent) })
  const both = told.flatMap(([name, value]) => [`SERF_${name}`, `HEARSAY_${name}`].map((key) => [key, whole(value)]))
  const { httpAddress } = agent
  return Object.fromEntries([
    ...inherited,
    ...both,
    ...(occurrence.event === 'query' ? [['HEARSAY_QUERY_FROM', whole(occurrence.query.from)]] : []),
    ...(httpAddress === undefined ? [] : [['HEARSAY_HTTP_ADDR', httpAddress]]), // commands in it then ask this agent
  ]) as NodeJS.ProcessEnv
}

function namesOf(occurrence: Occurrence): Record<string, string> {
  const { event } = occurrence
  if (event === 'user') {
    return { EVENT: event, USER_EVENT: occurrence.user.name, USER_LTIME: String(occurrence.user.ltime) }
  }
  if (event !== 'query') return { EVENT: event }
  return { EVENT: event, QUERY_NAME: occurrence.query.name, QUERY_LTIME: String(occurrence.query.ltime) }
}

function selfOf({ name, tags }: HandlerAgent): Record<string, string> {
  return { SELF_NAME: name, SELF_ROLE: tags['role'] ?? '' }
}

function tagsOf({ tags }: HandlerAgent): Record<string, string> {
  return Object.fromEntries(
    Object.entries(tags).map(([key, value]) => [`TAG_${key.toUpperCase().replaceAll(/[^A-Z0-9_]/gu, '_')}`, value]),
  )
}

/** No variable can hold a zero, and names come from the network. */
function whole(value: string): string {
  return value.replaceAll('\0', '\\0')
}
