import type { FastifyInstance } from 'fastify'
import type { Logger } from '../../../hearsay/src/node/api.ts'
import { HearsayError } from '../../../hearsay/src/node/errors.ts'
import { type AdjustableLogger, isAdjustable } from '../log/log-level.ts'
import type { Reloaded } from '../options.ts'
import { checked, logLevelBody } from './bodies.ts'
import { SCHEMA, type Versioned } from './shapes.ts'

/** What can be changed while an agent runs, beside its node. */
export interface ControlTarget {
  readonly logger: Logger | undefined
  /** Reads the configuration anew. */
  reload(): Promise<Reloaded>
}

/** `GET log-level` and `PUT log-level`. */
export interface LogLevelAnswer extends Versioned {
  readonly level: string
}

/** `POST config/reload`. */
export interface ReloadAnswer extends Versioned, Reloaded {}

/** Log level and configuration. */
export function addControlRoutes(http: FastifyInstance, target: ControlTarget): void {
  http.get('/v1/hearsay/log-level', (): LogLevelAnswer => ({ schema: SCHEMA, level: loggerOf(target).level }))
  http.put('/v1/hearsay/log-level', (request): LogLevelAnswer => {
    const { level } = checked(logLevelBody, request.body)
    const logger = loggerOf(target)
    logger.level = level
    return { schema: SCHEMA, level }
  })
  http.post('/v1/hearsay/config/reload', async (): Promise<ReloadAnswer> => {
    return { schema: SCHEMA, ...(await target.reload()) }
  })
}

function loggerOf({ logger }: ControlTarget): AdjustableLogger {
  if (isAdjustable(logger)) return logger
  throw new HearsayError('ERR_UNSUPPORTED', 'this agent has no log whose level can be changed')
}
