import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { type IncomingMessage, Server } from 'node:http'
import type { Socket } from 'node:net'
import { encodeUtf8 } from 'hearsay-common'
import type { Handshake } from '../../host/host.ts'
import type { Context } from '../../plugin-api/context.ts'
import { deriveSecret, type Keyring } from '../../transport/keyring.ts'
import { EncryptedSocket, withLength } from './encrypted-socket.ts'

// A tunnel is an encrypted connection to a member's HTTP port. See "HTTP forwarding" in docs/internals/wire.md.

/** The target of the CONNECT request. Its port is the version of the format. */
const TARGET = 'hearsay.invalid:1'
const HANDSHAKE_HEADER = 'hearsay-handshake'
const HANDSHAKE_BYTES = 48
const ACCEPTED = 'HTTP/1.1 200 OK\r\n\r\n'
const PURPOSE = 'hearsay http'
const NEW_CONNECTION = 'net.server.socket'
/** Marks a server that has the `connect` listener. The key is global, because this module may be loaded twice. */
const HAS_LISTENER = Symbol.for('hearsay.connect-listener')

/** The parts of a node with a cluster key that its tunnels use. */
export type TunnelNode = Pick<Context, 'node' | 'host' | 'trust'> & { readonly keyring: Keyring }

const acceptors = new Map<TunnelNode['node'], TunnelNode>()
const servers = new WeakSet<Server>()

/** Returns whether a node has a cluster key. */
export function canTunnel(context: Context | undefined): context is Context & TunnelNode {
  return context?.keyring !== undefined
}

/** Opens a tunnel over `tcp`. The result emits `connect` once the other side has proved that it has the key. */
export function dialTunnel(own: TunnelNode, key: Uint8Array, tcp: Socket): EncryptedSocket {
  const handshake = startHandshake(own, 'initiator', key)
  const first = Buffer.from(handshake.write()).toString('base64')
  tcp.write(`CONNECT ${TARGET} HTTP/1.1\r\nhost: ${TARGET}\r\n${HANDSHAKE_HEADER}: ${first}\r\n\r\n`)
  return new EncryptedSocket(tcp, {
    head: ACCEPTED,
    accept(message) {
      if (!handshake.read(message.subarray(0, HANDSHAKE_BYTES))) throw new Error('the server lacks the cluster key')
      const signer = own.trust?.verify(PURPOSE, handshake.hash, message.subarray(HANDSHAKE_BYTES), false)
      if (typeof signer === 'string' || signer?.isRevoked) throw new Error('the server is not a trusted member')
      return handshake.split()
    },
  })
}

/**
 * Makes the HTTP servers of this process accept tunnels, until the node closes. Middleware cannot tell which server it
 * belongs to before the first request. A tunnel allows nothing that a plain connection to the same server does not.
 */
export function acceptTunnels(own: TunnelNode): void {
  if (acceptors.has(own.node)) return
  if (acceptors.size === 0) subscribe(NEW_CONNECTION, onConnection)
  acceptors.set(own.node, own)
  own.node.once('close', () => {
    acceptors.delete(own.node)
    if (acceptors.size === 0) unsubscribe(NEW_CONNECTION, onConnection)
  })
}

function onConnection(message: unknown): void {
  const { server } = (message as { socket: { server?: unknown } }).socket
  if (!(server instanceof Server) || servers.has(server)) return
  servers.add(server)
  // The application's own `connect` listeners must not see a tunnel.
  const emit = server.emit.bind(server) as (event: string, ...args: unknown[]) => boolean
  server.emit = (event: string, ...args: unknown[]) =>
    (event === 'connect' && accept(server, ...(args as [IncomingMessage, Socket]))) || emit(event, ...args)
  if (HAS_LISTENER in server) return
  Object.defineProperty(server, HAS_LISTENER, { value: true })
  // Without a listener, Node.js closes the connection instead of emitting the event.
  ;(server as Server).on('connect', ({ url }, socket) => {
    if (url === TARGET || (server as Server).listenerCount('connect') === 1) socket.destroy()
  })
}

/** Hands the decrypted connection to the server. Returns false unless the request opens a tunnel with a known key. */
function accept(server: Server, { url, headers }: IncomingMessage, tcp: Socket): boolean {
  if (url !== TARGET || tcp instanceof EncryptedSocket) return false
  const first = Buffer.from(String(headers[HANDSHAKE_HEADER]), 'base64')
  if (first.length !== HANDSHAKE_BYTES) return false
  for (const own of acceptors.values())
    for (const key of own.keyring.decryptionKeys) {
      const handshake = startHandshake(own, 'responder', key)
      if (!handshake.read(first)) continue
      const reply = [handshake.write()]
      if (own.trust !== undefined) reply.push(own.trust.sign(PURPOSE, handshake.hash))
      const socket = new EncryptedSocket(tcp, handshake.split())
      tcp.write(Buffer.concat([Buffer.from(ACCEPTED), withLength(reply)]))
      server.emit('connection', socket)
      return true
    }
  return false
}

function startHandshake({ host }: TunnelNode, role: 'initiator' | 'responder', key: Uint8Array): Handshake {
  return host.crypto.handshake(role, deriveSecret(key, PURPOSE), encodeUtf8(TARGET))
}
