import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'

/** Returns 256 random bits as base64url, for a token or a challenge. */
export function randomToken(): string {
  return randomBytes(32).toString('base64url')
}

/** Returns whether `candidate` is one of `secrets`. Uses a constant-time comparison. */
export function isOneOf(candidate: string, secrets: readonly string[]): boolean {
  const hash = sha256(candidate) // timingSafeEqual needs inputs of equal length
  return secrets.filter((secret) => timingSafeEqual(hash, sha256(secret))).length > 0
}

/**
 * Returns an HMAC as proof that the server knows `token`. The HMAC covers `channel`, so an impostor cannot replay it on
 * another connection.
 */
export function tokenProof(token: string, challenge: string, channel: string): string {
  return createHmac('sha256', token).update(`hearsay-agent ${challenge} ${channel}`).digest('base64url')
}

/**
 * Returns an identifier for a connection. With TLS, the identifier is derived from the TLS keys (RFC 9266). Without
 * TLS, it is the server's address.
 */
export function channelOf(socket: Socket | TLSSocket, server: 'local' | 'remote'): string {
  if ('encrypted' in socket)
    return socket.exportKeyingMaterial(32, 'EXPORTER-Channel-Binding', Buffer.alloc(0)).toString('hex')
  const ip = socket[`${server}Address`]?.replace(/^::ffff:/, '') // a dual-stack listener reports IPv4 addresses in this form
  return `${ip} ${socket[`${server}Port`]}`
}

function sha256(text: string): Buffer {
  return createHash('sha256').update(text).digest()
}
