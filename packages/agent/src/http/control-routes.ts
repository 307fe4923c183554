import type { FastifyInstance } from 'fastify'
import { HearsayError, type Logger } from 'hearsay'
import { type AdjustableLogger, isAdjustable } from '../log/log-level.ts'
import type { ReloadResult } from '../options.ts'
import { logLevelBody } from './bodies.ts'
import { SCHEMA, type Versioned } from './responses.ts'
import { validate } from './validate.ts'

/** The parts of the agent that the control routes use. */
export interface ControlTarget {
  readonly logger: Logger | undefined
  /** Reloads the configuration. */
  reload(): Promise<ReloadResult>
}

/** `GET log-level` and `PUT log-level`. */
export interface LogLevelResponse extends Versioned {
  readonly level: string
}

/** `POST config/reload`. */
export interface ReloadResponse extends Versioned, ReloadResult {}

/** Adds the routes for the log level and configuration reload. */
export function addControlRoutes(http: FastifyInstance, target: ControlTarget): void {
  http.get(
    '/v1/hearsay/log-level',
    (): LogLevelResponse => ({ schema: SCHEMA, level: requireAdjustableLogger(target).level }),
  )
  http.put('/v1/hearsay/log-level', (request): LogLevelResponse => {
    const { level } = validate(logLevelBody, request.body)
    const logger = requireAdjustableLogger(target)
    logger.level = level
    return { schema: SCHEMA, level }
  })
  http.post('/v1/hearsay/config/reload', async (): Promise<ReloadResponse> => {
    return { schema: SCHEMA, ...(await target.reload()) }
  })
}

function requireAdjustableLogger({ logger }: ControlTarget): AdjustableLogger {
  if (isAdjustable(logger)) return logger
  throw new HearsayError('ERR_UNSUPPORTED', 'this agent has no logger with an adjustable level')
}
