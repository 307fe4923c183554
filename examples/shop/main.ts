import { sdk } from './telemetry.ts'
import { createNode, optionsFromEnv } from 'hearsay'
import { fastifyHearsay } from 'hearsay/fastify'
import { openTelemetry } from 'hearsay/opentelemetry'
import { prometheus } from 'hearsay/prom-client'
import { pino } from 'pino'
import { collectDefaultMetrics, register } from 'prom-client'
import { createApp } from './app.ts'
import { config } from './config.ts'
import { openShop, SHOP_PLUGINS } from './shop.ts'

const logger = pino()
const plugins = [...SHOP_PLUGINS, openTelemetry(), prometheus()] as const
const node = await createNode({ ...optionsFromEnv(), logger, plugins })
const shop = await openShop(node, { ...config, logger })
const app = createApp(node, shop, logger)

collectDefaultMetrics()
app.get('/metrics', () => register.metrics())
// Adds /livez and /readyz, and shuts down on SIGTERM and SIGINT. `onClose` hooks run after the node has left.
await app.register(fastifyHearsay, { node, delayMs: config.shutdownDelayMs, afterLeave: () => sdk.shutdown() })

// PM2 and Docker Compose send requests to any process that listens, so listen only when the state has arrived.
// Without a quorum, listen after a while anyway, so that the probes and the metrics say why.
await shop.ready({ timeoutMs: 10_000 }).catch((error: NodeJS.ErrnoException) => {
  if (error.code !== 'ERR_TIMEOUT') throw error
  logger.warn(error)
})
await app.listen(config.listen)
