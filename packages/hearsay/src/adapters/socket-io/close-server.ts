import type { Interceptor } from 'hearsay-common/io'
import { isPromise } from '../../node/running-work.ts'
import type { Namespace, Socket } from './packet-codec.ts'

const POLL_MS = 10

/** The running listeners that may still send an acknowledgement, by the connection that all its namespaces share. */
const owed = new WeakMap<Socket['conn'], Set<Promise<unknown>>>()
const interceptors = new WeakMap<Socket, Interceptor>()

/** Returns the interceptor that tracks a socket's asynchronous listeners whose client awaits an acknowledgement. */
export function trackAcks(socket: Socket): Interceptor {
  const track: Interceptor = (_event, args, call) => {
    const result = call()
    if (!isPromise(result) || typeof args.at(-1) !== 'function') return result
    const running = owed.get(socket.conn) ?? new Set()
    const tracked: Promise<unknown> = result.finally(() => running.delete(tracked))
    owed.set(socket.conn, running.add(tracked))
    return tracked
  }
  if (!interceptors.has(socket)) interceptors.set(socket, track)
  return interceptors.get(socket) as Interceptor
}

/**
 * Closes a socket.io server. A client is disconnected only when it has its acknowledgements, or it would send those
 * events again to another server.
 */
export async function closeServer(
  server: Namespace['server'],
  namespaces: readonly Namespace[],
  signal: AbortSignal,
): Promise<void> {
  const sockets = namespaces.flatMap((nsp) => [...nsp.sockets.values()])
  const isOwed = ({ conn }: Socket): boolean => (owed.get(conn)?.size ?? 0) > 0
  const disconnect = async (socket: Socket): Promise<void> => {
    while (isOwed(socket) && !signal.aborted) await new Promise((resolve) => setTimeout(resolve, POLL_MS))
    socket['_onclose']?.('server shutting down') // the reason that `server.close()` gives
    socket.conn.close()
  }
  if (sockets.some(isOwed)) await Promise.all(sockets.map(disconnect))
  await server.close()
}
