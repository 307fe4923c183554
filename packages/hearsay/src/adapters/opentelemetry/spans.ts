import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import {
  type Attributes,
  type Context as SpanParent,
  context as activeContext,
  createTraceState,
  isSpanContextValid,
  type Span,
  SpanKind,
  SpanStatusCode,
  trace,
  type Tracer,
} from '@opentelemetry/api'
import type { TraceContext } from '../../core/trace-context.ts'
import { type Context, guarded } from '../../plugin-api/context.ts'
import type { Operations } from '../../plugin-api/operations.ts'

type Operation = Operations[keyof Operations]
type Description = readonly [name: string, kind: SpanKind, attributes: Attributes]

/**
 * Describes the span for each operation, following OpenTelemetry's semantic conventions for messaging, RPC and HTTP
 * clients.
 */
const SPANS: { readonly [Name in keyof Operations]: (operation: Operations[Name]) => Description } = {
  'hearsay:publish': (operation) => messaging('publish', SpanKind.PRODUCER, operation, {}),
  'hearsay:message': (operation) =>
    messaging('process', SpanKind.CONSUMER, operation, {
      'messaging.message.id': operation.id,
      'hearsay.member': operation.from,
    }),
  'hearsay:request': ({ method, member }) => rpc(method, SpanKind.CLIENT, member),
  'hearsay:handle': ({ method, from }) => rpc(method, SpanKind.SERVER, from),
  // A key may be a user's id, and is therefore left out.
  'hearsay:ring-request': ({ ring }) => rpc(`ring/${ring}`, SpanKind.CLIENT, undefined),
  'hearsay:ring-handle': ({ ring, from }) => rpc(`ring/${ring}`, SpanKind.SERVER, from),
  'hearsay:forward': ({ method, member, host, port }) => [
    method,
    SpanKind.CLIENT,
    { 'http.request.method': method, 'server.address': host, 'server.port': port, 'hearsay.member': member },
  ],
}

/** Creates spans for a node's operations until the node closes. If the tracer throws, the node emits a warning. */
export function createSpans(context: Context, tracer: Tracer): void {
  const spans = new Map<Operation, Span>()
  const listeners: [channel: string, listener: (operation: unknown) => void][] = []
  let isClosed = false
  const stopIfIdle = (): void => {
    if (isClosed && spans.size === 0) for (const listener of listeners.splice(0)) unsubscribe(...listener)
  }
  const listen = (channel: string, action: (operation: Operation) => void): void => {
    const listener = (message: unknown): void => {
      const operation = message as Operation
      if (operation.node === context.node) guarded(context, 'tracer', undefined, () => action(operation))
    }
    listeners.push([channel, listener])
    subscribe(channel, listener)
  }
  const onEnd = (operation: Operation): void => {
    const span = spans.get(operation)
    if (span === undefined || !('result' in operation || 'error' in operation)) return
    spans.delete(operation)
    stopIfIdle()
    endSpan(span, operation)
  }
  for (const [name, describe] of Object.entries(SPANS)) {
    listen(
      `tracing:${name}:start`,
      (operation) => void spans.set(operation, startSpan(tracer, operation, describe(operation as never))),
    )
    listen(`tracing:${name}:end`, onEnd)
    listen(`tracing:${name}:asyncEnd`, onEnd)
  }
  context.hook('close', () => {
    isClosed = true
    stopIfIdle()
  })
}

function startSpan(tracer: Tracer, operation: Operation, [name, kind, attributes]: Description): Span {
  const active = activeContext.active()
  const isIncoming = kind === SpanKind.SERVER || kind === SpanKind.CONSUMER
  // The span that was active when a handler was registered is not the parent of its calls.
  const parent =
    isIncoming || trace.getSpan(active) === undefined ? remoteParent(active, operation.traceContext) : active
  const span = tracer.startSpan(
    name,
    { kind, attributes: { ...attributes, 'hearsay.node': operation.node.name } },
    parent,
  )
  const inner = operation.around ?? ((run) => run())
  operation.around = (run) => activeContext.with(trace.setSpan(parent, span), () => inner(run))
  const own = span.spanContext()
  if (!isIncoming && isSpanContextValid(own)) {
    const flags = own.traceFlags.toString(16).padStart(2, '0')
    operation.traceContext = {
      traceparent: `00-${own.traceId}-${own.spanId}-${flags}`,
      tracestate: own.traceState?.serialize(),
    }
  }
  return span
}

function remoteParent(active: SpanParent, received: TraceContext | undefined): SpanParent {
  if (received === undefined) return trace.deleteSpan(active)
  const [, traceId = '', spanId = '', flags = ''] = received.traceparent.split('-')
  const traceState = createTraceState(received.tracestate)
  return trace.setSpanContext(active, {
    traceId,
    spanId,
    traceFlags: Number.parseInt(flags, 16),
    traceState,
    isRemote: true,
  })
}

function endSpan(span: Span, operation: Operation): void {
  const { id, statusCode } = Object(operation.result) as { id?: string; statusCode?: number }
  if ('error' in operation) {
    const { code, name } = Object(operation.error) as { code?: unknown; name?: unknown }
    span.setAttribute('error.type', [code, name].find((type) => typeof type === 'string') ?? '_OTHER')
    span.setStatus({ code: SpanStatusCode.ERROR }) // the error's message can quote a payload or a key
  } else if ('port' in operation) span.setAttributes({ 'http.response.status_code': statusCode })
  else if ('topic' in operation && !('id' in operation)) span.setAttributes({ 'messaging.message.id': id })
  span.end()
}

function messaging(
  action: 'publish' | 'process',
  kind: SpanKind,
  { topic, bytes }: Operations['hearsay:publish'],
  more: Attributes,
): Description {
  const attributes = {
    'messaging.system': 'hearsay',
    'messaging.operation.name': action,
    'messaging.operation.type': action === 'publish' ? 'send' : 'process',
    'messaging.destination.name': topic || undefined,
    'messaging.message.body.size': bytes,
  }
  return [`${action} ${topic}`.trimEnd(), kind, { ...attributes, ...more }]
}

function rpc(method: string, kind: SpanKind, member: string | undefined): Description {
  return [method, kind, { 'rpc.system.name': 'hearsay', 'rpc.method': method, 'hearsay.member': member }]
}
