import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2'
import { type Check, splitTarget } from '../definitions.ts'
import type { CheckTls } from './check-tls.ts'
import { type CheckResult, failure } from './probe.ts'
import { openSocket } from './tcp.ts'

const SERVING_STATUSES = ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN']
const MAX_RESPONSE_BYTES = 1024
/** The size of a gRPC message's prefix: a compression flag and a 32-bit length. */
const PREFIX_BYTES = 5

/** Calls `grpc.health.v1.Health/Check`, and passes if the status is `SERVING`. */
export async function probeGrpc(check: Check, signal: AbortSignal, tls: CheckTls): Promise<CheckResult> {
  const { grpc = '', grpcUseTls } = check
  const what = `gRPC check ${grpc}`
  try {
    const socket = await openSocket(check, grpc, grpcUseTls && ['h2'], signal, tls)
    try {
      const authority = grpc.replace(/\/.*/, '').replace(/^:/, 'localhost:')
      const session = connect(`${grpcUseTls ? 'https' : 'http'}://${authority}`, { createConnection: () => socket })
      const response = await call(session, splitTarget(grpc)?.path ?? '', signal).finally(() => session.destroy())
      const code = response[PREFIX_BYTES] === 0x08 ? (response[PREFIX_BYTES + 1] ?? 0) : 0 // field 1, a varint
      if (code === 1) return { status: 'passing', output: `${what}: success` }
      return { status: 'critical', output: `${what}: the serving status is ${SERVING_STATUSES[code] ?? code}` }
    } finally {
      socket.destroy()
    }
  } catch (error) {
    return failure(what, error, signal)
  }
}

function call(session: ClientHttp2Session, service: string, signal: AbortSignal): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const headers = { ':method': 'POST', ':path': '/grpc.health.v1.Health/Check', 'content-type': 'application/grpc' }
    let received: IncomingHttpHeaders = {}
    let body = Buffer.alloc(0)
    session.on('error', reject)
    signal.addEventListener('abort', reject)
    const stream = session.request({ ...headers, te: 'trailers' })
    for (const event of ['response', 'trailers'])
      stream.on(event, (more: IncomingHttpHeaders) => (received = { ...received, ...more }))
    stream.on('data', (chunk: Buffer) => {
      if (body.length + chunk.length > MAX_RESPONSE_BYTES) reject(new Error('the response is too large'))
      else body = Buffer.concat([body, chunk])
    })
    stream.on('error', reject)
    stream.on('close', () => {
      const { 'grpc-status': status, 'grpc-message': message = '' } = received
      if (status === '0') resolve(body)
      else reject(new Error(status ? `gRPC status ${String(status)} ${String(message)}` : 'not a gRPC response'))
    })
    stream.end(encodeRequest(service))
  })
}

/** Encodes a `HealthCheckRequest`, whose field 1 is the name of the service. */
function encodeRequest(service: string): Buffer {
  const name = Buffer.from(service)
  const length = name.length < 128 ? [name.length] : [0x80 | (name.length & 0x7f), name.length >> 7]
  const message = Buffer.concat([Buffer.alloc(PREFIX_BYTES), Buffer.from([0x0a, ...length]), name])
  message.writeUInt32BE(message.length - PREFIX_BYTES, 1)
  return message
}
