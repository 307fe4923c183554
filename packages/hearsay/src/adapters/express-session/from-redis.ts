import { badOption } from 'hearsay-common'
import { fitKey } from '../../features/sharded-map/index.ts'
import { checkWholePrefix, type ImportedEntry, longerPrefix, type RedisFormat } from '../import/format.ts'
import { attempt, textOf } from '../import/redis-values.ts'
import { classOf, GRACE_MS, generationFor, METADATA, type StorableSession, sessionText } from './stored-form.ts'

/** An id as express-session and `@fastify/session` generate it, after a colon. */
const ID_AFTER_COLON = /:[\w-]{32}$/

type RedisSession = StorableSession & { readonly cookie?: { readonly expires?: string } | null }

/** The sessions of connect-redis, for a `SessionStore`. */
export const sessionsFromRedis: RedisFormat = ({ fromPrefix = 'sess:', toPrefix, force }) => {
  if (toPrefix !== undefined) throw badOption('sessions have no prefix in a map: leave out --to-prefix')
  const keyOf = (id: string): string => {
    checkWholePrefix(fromPrefix, id)
    const extra = id.slice(0, (ID_AFTER_COLON.exec(id)?.index ?? -1) + 1)
    if (extra === '' || force === true) return fitKey(id)
    throw new Error(`${longerPrefix(fromPrefix + extra).message}, or --force if your ids contain a colon`)
  }
  return [{ prefix: fromPrefix, keyOf, entryOf: (id, value, expiresAt) => entryOf(id, textOf(value), expiresAt) }]
}

function entryOf(id: string, text: string, expiresAt: number): ImportedEntry {
  const session = attempt(() => JSON.parse(text) as RedisSession | null, 'its value is not JSON')
  if (typeof session?.cookie !== 'object' || session.cookie === null) throw new Error('its value is not a session')
  const endsAt = (expiresAt === Infinity && Date.parse(session.cookie.expires ?? '')) || expiresAt
  return {
    class: classOf(session),
    value: sessionText(fitKey(id), id, session),
    expiresAt: endsAt + GRACE_MS,
    generation: attempt(() => generationFor(id, session[METADATA]?.generation), 'its value is not a session'),
    uses: 1, // its user has probably come back, so a flood of new sessions must not evict it
  }
}
