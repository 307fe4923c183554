import { once } from 'node:events'
import type { Socket } from 'node:net'
import type { ClientConnection } from '../clients/client-connection.ts'

/** Returns the response to a message, or undefined if it is not a query. */
export type Responder = (message: Buffer) => Buffer | Promise<Buffer> | undefined

/**
 * The idle timeout of a TCP connection (RFC 7766). Within this time, the client must send its next query and read
 * pending responses.
 */
const IDLE_TIMEOUT_MS = 10_000

/**
 * Answers DNS queries on a TCP connection until the connection ends. Clients can pipeline queries, and a slow query
 * does not delay the others. If the client stops reading responses, the server pauses its own reads.
 */
export async function serveConnection(socket: Socket, connection: ClientConnection, respond: Responder): Promise<void> {
  const idle = setTimeout(() => socket.destroy(), IDLE_TIMEOUT_MS)
  socket.on('error', () => {}).once('close', () => clearTimeout(idle))
  const send = (response: Buffer): void => {
    const message = Buffer.concat([Uint8Array.of(response.length >> 8, response.length), response])
    socket.write(message, () => connection.chargeOutput())
    connection.chargeOutput()
  }
  const waiting = new Set<Promise<unknown>>()
  let pending: Buffer = Buffer.alloc(0)
  try {
    for await (const chunk of socket.iterator({ destroyOnReturn: false })) {
      pending = Buffer.concat([pending, chunk as Buffer])
      while (!socket.destroyed && pending.length >= 2 && pending.length >= 2 + pending.readUInt16BE(0)) {
        const end = 2 + pending.readUInt16BE(0)
        const response = respond(pending.subarray(2, end))
        if (response === undefined) return void socket.destroy()
        pending = pending.subarray(end)
        idle.refresh()
        if (response instanceof Promise) {
          const sent: Promise<unknown> = response.then(send).finally(() => waiting.delete(sent))
          waiting.add(sent)
        } else send(response)
        if (socket.writableNeedDrain) await once(socket, 'drain')
        if (pending.length === 0) connection.onAnswered()
        else await connection.takeTurn()
      }
    }
    await Promise.all(waiting)
    socket.end()
  } catch {
    socket.destroy() // the client reset the connection, or it timed out
  }
}
