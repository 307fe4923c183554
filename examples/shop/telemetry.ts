// Imported first, so that node:http is instrumented before Fastify loads it. The OTEL_* variables configure the SDK.
import { HttpInstrumentation } from '@opentelemetry/instrumentation-http'
import { NodeSDK } from '@opentelemetry/sdk-node'

/** The OpenTelemetry SDK. It runs only if there is a collector to export to. */
export const sdk: NodeSDK = new NodeSDK({ instrumentations: [new HttpInstrumentation()] })
if (process.env['OTEL_EXPORTER_OTLP_ENDPOINT']) sdk.start()
