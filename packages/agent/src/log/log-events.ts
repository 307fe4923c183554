import type { Logger, NodeEvent } from '../../../hearsay/src/node/api.ts'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import { LineLimit } from './line-limit.ts'

/**
 * Logs every change of the cluster's state in exactly one line, unless the same happens to the same member again and again.
 * Payloads and tags stay out: they may be secret.
 */
export function logEvents(node: HearsayNode, logger: Logger, signal: AbortSignal): void {
  void follow(node.events({ signal }), limited(logger))
}

/** A logger that leaves out what it has said too often of late. */
function limited(logger: Logger): Logger {
  const limit = new LineLimit()
  const at =
    (level: keyof Logger) =>
    (fields: { readonly member?: string }, message: string): void => {
      const missed = limit.take(`${message} ${fields.member ?? ''}`)
      if (missed !== undefined) logger[level](missed === 0 ? fields : { ...fields, missed }, message)
    }
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }
}

async function follow(events: AsyncIterable<NodeEvent>, logger: Logger): Promise<void> {
  for await (const event of events) logEvent(event, logger)
}

function logEvent(event: NodeEvent, logger: Logger): void {
  switch (event.type) {
    case 'warning':
      return // the node has told its logger itself
    case 'health':
      return logger.debug({ score: event.score }, 'health changed')
    case 'event':
      return logger.debug({ event: event.event.name, ltime: event.event.ltime }, 'user event')
    case 'broadcast':
      return logger.debug({ id: event.message.id, from: event.message.from }, 'broadcast')
    case 'query':
      return logger.debug({ query: event.query.name, from: event.query.from }, 'query')
    case 'selfRefute':
      return logger.warn({ incarnation: event.incarnation }, 'was accused, and refuted')
    case 'gap':
      return logger.warn({ missed: event.missed }, 'events came faster than they could be logged')
    case 'suspect':
      return logger.warn({ member: event.member.name, from: event.from }, SAYS.suspect)
    case 'plane': {
      const { member, plane, isUp } = event
      return logger.info({ member: member.name, plane, isUp }, 'a way to the member changed')
    }
    case 'partition': {
      const { standing, members, missing } = event.view
      const level = standing === 'minority' ? 'warn' : 'info'
      return logger[level]({ standing, members, missing }, 'standing in the cluster changed')
    }
    case 'linkCut':
      return logger.warn({ ...event.link, isCut: event.isCut }, 'a link between members changed')
    case 'healing':
      return logger.debug({ ...event.progress }, 'the cluster grows together')
    case 'healed': {
      const { returned, missedMs, isComplete } = event.report
      return logger.info({ returned, missedMs, isComplete }, 'the cluster has grown together')
    }
    case 'conflict':
      return logger.warn({ member: event.member.name, claimant: event.claimant }, SAYS.conflict)
    default: {
      const { name, address } = event.member
      return logger.info({ member: name, address }, SAYS[event.type])
    }
  }
}

const SAYS = {
  join: 'member joined',
  leave: 'member left',
  fail: 'member failed',
  update: 'member changed its tags',
  refute: 'member refuted',
  reap: 'member forgotten',
  suspect: 'member suspected',
  conflict: 'two addresses claim one name',
} as const
