import { BoundedMap, isVisitor } from 'hearsay-common'
import { safely } from 'hearsay-common/io'
import type { BaseNodeEvent, Logger, Member } from '../node/api.ts'
import type { EventOf, Plugin } from '../node/plugin.ts'
import type { DefaultPlugin } from './default-plugins.ts'

type NodeEvent = BaseNodeEvent | EventOf<DefaultPlugin>

/** The maximum number of log lines of one kind per time window. */
const MAX_LINES = 20
const WINDOW_MS = 10_000
/** The rate limiter tracks at most this many kinds of log line. */
const MAX_KINDS = 4096

interface Window {
  readonly since: number
  lines: number
}

/** Rate-limits similar log lines. The first line of each kind is always written. */
export class LogLineLimiter {
  readonly #windows = new BoundedMap<string, Window>(MAX_KINDS)
  readonly #now: () => number

  /** @param now - The clock, in milliseconds. */
  constructor(now: () => number) {
    this.#now = now
  }

  /**
   * Records a line, and decides whether to write it.
   * @returns Undefined if the line should be suppressed. Otherwise, how many lines of this kind have been suppressed
   *   since the last written one.
   */
  take(kind: string): number | undefined {
    const now = this.#now()
    const window = this.#windows.get(kind)
    if (window === undefined || now - window.since >= WINDOW_MS) {
      this.#windows.set(kind, { since: now, lines: 1 })
      return Math.max(0, (window?.lines ?? 0) - MAX_LINES)
    }
    window.lines++
    return window.lines > MAX_LINES ? undefined : 0
  }
}

/**
 * Logs one line per cluster event. Lines are rate-limited for each member and event kind. Payloads and tags are omitted
 * because they may be secret.
 */
export function eventLog(logger: Logger): Plugin {
  return {
    name: 'event-log',
    setup(context) {
      const limited = rateLimited(logger, () => context.host.now())
      const instances = new Map<string, string | undefined>()
      let joinedAt = Number.POSITIVE_INFINITY
      void context.joined.then(() => (joinedAt = context.host.now()))
      context.membership.serf.on('join', ({ member: { node, peer } }) => {
        if (!isVisitor(node)) return
        const publicKey = context.trust?.publicKeyOf(node)
        const address = context.membership.addressOf(peer)
        limited.info({ visitor: node, address, ...(publicKey !== undefined && { publicKey }) }, 'visitor joined')
      })
      context.onEvent((baseEvent) => {
        const event = baseEvent as NodeEvent
        if (event.type === 'update' && isRestart(event.member, instances.get(event.member.name)))
          limited.info({ member: event.member.name, address: event.member.address }, 'member restarted')
        else if (event.type === 'selfRefute' && context.host.now() <= joinedAt)
          limited.debug({ incarnation: event.incarnation }, 'replaced the record of an earlier process with this name')
        else if (event.type !== 'join' || !event.member.self) logEvent(event, limited)
        if (event.type === 'join' || event.type === 'update') instances.set(event.member.name, event.member.instance)
        else if (event.type === 'reap') instances.delete(event.member.name)
      })
      return {}
    },
  }
}

/** Wraps a logger with a rate limit. */
function rateLimited(logger: Logger, now: () => number): Logger {
  const limiter = new LogLineLimiter(now)
  const at =
    (level: keyof Logger) =>
    (fields: { readonly member?: string }, message: string): void => {
      const missed = limiter.take(`${message} ${fields.member ?? ''}`)
      if (missed !== undefined) safely(() => logger[level](missed === 0 ? fields : { ...fields, missed }, message))
    }
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }
}

function isRestart({ instance }: Member, previous: string | undefined): boolean {
  return previous !== undefined && instance !== previous
}

function logEvent(event: NodeEvent, logger: Logger): void {
  switch (event.type) {
    case 'warning':
    case 'quarantine':
      return // the node logs its own warnings
    case 'release':
      return logger.info({ member: event.release.name }, 'member released from quarantine')
    case 'equivocation':
      return logger.warn({ member: event.proof.name, proof: event.proof.text }, 'member equivocated')
    case 'revocation':
      return logger.warn({ member: event.revocation.name, publicKey: event.revocation.publicKey }, 'member key revoked')
    case 'health':
      return logger.debug({ score: event.score }, 'health changed')
    case 'event':
      return logger.debug({ event: event.event.name, ltime: event.event.ltime }, 'user event')
    case 'broadcast':
      return logger.debug({ id: event.message.id, from: event.message.from }, 'broadcast')
    case 'query':
      return logger.debug({ query: event.query.name, from: event.query.from }, 'query')
    case 'storm':
      return event.storm.isActive ? logger.warn(event.storm, 'storm started') : logger.info(event.storm, 'storm ended')
    case 'selfRefute':
      return logger.warn({ incarnation: event.incarnation }, 'refuted a suspicion about this node')
    case 'broadcast-gap':
      return logger.warn({ ...event.gap }, 'broadcasts may have been missed')
    case 'suspect':
      return logger.warn({ member: event.member.name, from: event.from }, MESSAGES.suspect)
    case 'transport': {
      const { member, transport, isUp } = event
      return logger.info({ member: member.name, transport, isUp }, 'member reachability changed')
    }
    case 'partition': {
      const { quorumStatus, members, missing } = event.view
      const level = quorumStatus === 'minority' ? 'warn' : 'info'
      return logger[level]({ quorumStatus, members, missing }, 'quorum status changed')
    }
    case 'linkBroken':
      return logger.warn(event.link, 'link between members changed')
    case 'healing':
      return logger.debug({ ...event.progress }, 'partition healing')
    case 'healed': {
      const { returned, missingMs, isComplete } = event.report
      return logger.info({ returned, missingMs, isComplete }, 'partition healed')
    }
    case 'conflict':
      return logger.warn({ member: event.member.name, claimant: event.claimant }, MESSAGES.conflict)
    case 'join':
    case 'leave':
    case 'fail':
    case 'update':
    case 'refute':
    case 'reap': {
      const { name, address } = event.member
      return logger[event.type === 'fail' ? 'warn' : 'info']({ member: name, address }, MESSAGES[event.type])
    }
    default: // the event of another plugin
  }
}

const MESSAGES = {
  join: 'member joined',
  leave: 'member left',
  fail: 'member failed',
  update: 'member tags updated',
  refute: 'member refuted',
  reap: 'member reaped',
  suspect: 'member suspected',
  conflict: 'name conflict',
} as const
