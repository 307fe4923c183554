import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { type Check, splitTarget } from '../definitions.ts'
import type { CheckTls } from './check-tls.ts'
import { type CheckResult, failure, socketOptions } from './probe.ts'

/** Passes if a connection is accepted. */
export async function probeTcp(check: Check, signal: AbortSignal, tls: CheckTls): Promise<CheckResult> {
  const what = `TCP${check.tcpUseTls ? '+TLS' : ''} connect ${check.tcp}`
  try {
    const socket = await openSocket(check, check.tcp as string, check.tcpUseTls && [], signal, tls)
    socket.destroy()
    return { status: 'passing', output: `${what}: Success` }
  } catch (error) {
    return failure(what, error, signal)
  }
}

/** Connects to `host:port`. If `tlsProtocols` is an array, uses TLS with those ALPN protocols. */
export async function openSocket(
  check: Check,
  target: string,
  tlsProtocols: string[] | false | undefined,
  signal: AbortSignal,
  tls: CheckTls,
): Promise<Socket> {
  const { host, port } = splitTarget(target) as { host: string; port: number }
  const options = { ...socketOptions(check, host), host, port }
  const socket = tlsProtocols
    ? connectTls({ ...options, ALPNProtocols: tlsProtocols, secureContext: tls.context() })
    : connect(options)
  socket.on('error', () => {})
  try {
    await once(socket, tlsProtocols ? 'secureConnect' : 'connect', { signal })
    return socket
  } catch (error) {
    socket.destroy()
    throw error
  }
}
