import { escapeForTerminal } from 'hearsay-common'
import { inheritedEnvironment } from 'hearsay-common/node'
import type { HandlerEvent } from './handler-event.ts'

/** The details of the agent that a handler receives. */
export interface HandlerAgent {
  readonly name: string
  readonly tags: Readonly<Record<string, string>>
  /** The address of the HTTP API, if it is enabled. */
  readonly httpAddress: string | undefined
  /** The directory that holds the generated token, if the agent has written one. */
  readonly tokenDir: string | undefined
}

/**
 * Returns the environment for a handler program. The program inherits the agent's variables, except settings and
 * credentials. It also gets `SERF_*` and `HEARSAY_*` variables that describe the event.
 */
export function handlerEnvironment(trigger: HandlerEvent, agent: HandlerAgent): NodeJS.ProcessEnv {
  const variables = Object.entries({ ...tagVariables(agent), ...eventVariables(trigger), ...selfVariables(agent) })
  const prefixed = variables.flatMap(([name, value]) =>
    [`SERF_${name}`, `HEARSAY_${name}`].map((key) => [key, escapeNul(value)]),
  )
  const { tokenDir } = agent
  // Without a scheme, an inherited CONSUL_HTTP_SSL would make hearsay commands speak TLS to the plain port.
  const httpAddress = agent.httpAddress?.replace(/^(?!https:)/, 'CONSUL_HTTP_SSL' in process.env ? 'http://' : '')
  return Object.fromEntries([
    ...Object.entries(inheritedEnvironment()),
    ...prefixed,
    ...(trigger.event === 'query' ? [['HEARSAY_QUERY_FROM', escapeForTerminal(trigger.query.from)]] : []),
    ...(httpAddress === undefined ? [] : [['HEARSAY_HTTP_ADDR', httpAddress]]), // so that hearsay commands use this agent
    ...(tokenDir === undefined ? [] : [['HEARSAY_TOKEN_DIR', tokenDir]]),
  ]) as NodeJS.ProcessEnv
}

function eventVariables(trigger: HandlerEvent): Record<string, string> {
  const { event } = trigger
  if (event === 'user') {
    return { EVENT: event, USER_EVENT: escapeForTerminal(trigger.user.name), USER_LTIME: String(trigger.user.ltime) }
  }
  if (event !== 'query') return { EVENT: event }
  return { EVENT: event, QUERY_NAME: escapeForTerminal(trigger.query.name), QUERY_LTIME: String(trigger.query.ltime) }
}

function selfVariables({ name, tags }: HandlerAgent): Record<string, string> {
  return { SELF_NAME: name, SELF_ROLE: tags['role'] ?? '' }
}

function tagVariables({ tags }: HandlerAgent): Record<string, string> {
  return Object.fromEntries(
    Object.entries(tags).map(([key, value]) => [`TAG_${key.toUpperCase().replaceAll(/[^A-Z0-9_]/gu, '_')}`, value]),
  )
}

/** Escapes NUL characters, which are allowed in tags but not in environment variables. */
function escapeNul(value: string): string {
  return value.replaceAll('\0', '\\0')
}
