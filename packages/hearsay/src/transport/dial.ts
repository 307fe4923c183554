import type { PeerId } from '../core/env.ts'
import type { Socket, SocketListener } from '../host/network.ts'
import type { TransportContext } from './context.ts'

/**
 * How often a pending dial opens an extra socket. On its own, TCP resends a SYN at 1, 3, 7 and 15 s. The extra sockets
 * reduce the gap between SYNs to at most 2 s.
 */
const REDIAL_MS = 4000

/**
 * Like `Network.connect`, but recovers faster after an outage. It retries on new sockets instead of waiting for TCP's
 * backoff. The first socket to connect is used. Do not write before `onConnect`.
 */
export function dial(host: TransportContext['host'], peer: PeerId, listener: SocketListener): Socket {
  let backup: Socket | undefined
  const choose = (socket: Socket): void => {
    const unused = socket === chosen ? backup : chosen
    chosen = socket
    backup = undefined
    cancelRedial()
    unused?.destroy()
  }
  const open = (): Socket => {
    const socket: Socket = host.network.connect(peer, {
      onConnect() {
        if (socket !== chosen && socket !== backup) return
        choose(socket)
        listener.onConnect()
      },
      onData: (chunk) => socket === chosen && listener.onData(chunk),
      onDrain: () => socket === chosen && listener.onDrain(),
      onEnd: () => socket === chosen && listener.onEnd(),
      onClose(error) {
        if (socket !== chosen && !(socket === backup && error?.refused === true)) return
        choose(socket)
        listener.onClose(error)
      },
    })
    return socket
  }
  const redial = (): void => {
    backup?.destroy()
    backup = open()
    cancelRedial = host.schedule(REDIAL_MS, redial)
  }
  let chosen = open()
  let cancelRedial = host.schedule(REDIAL_MS, redial)
  return {
    isFlushed: () => chosen.isFlushed?.() === true,
    write: (bytes, hasMore) => chosen.write(bytes, hasMore),
    end: () => chosen.end(),
    pause: () => chosen.pause(),
    resume: () => chosen.resume(),
    destroy() {
      choose(chosen)
      chosen.destroy()
    },
  }
}
