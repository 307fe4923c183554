import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto'

/** Returns 256 random bits as base64url, for a token or a challenge. */
export function randomToken(): string {
  return randomBytes(32).toString('base64url')
}

/** Returns whether `candidate` is one of `secrets`, in a time that does not depend on where they differ. */
export function isOneOf(candidate: string, secrets: readonly string[]): boolean {
  const hash = sha256(candidate) // timingSafeEqual needs inputs of equal length
  return secrets.filter((secret) => timingSafeEqual(hash, sha256(secret))).length > 0
}

/**
 * Returns the proof that the server at an address has a token, without revealing the token. The address is part of the
 * proof, so that a server on another port cannot pass a challenge on to the real agent.
 */
export function tokenProof(token: string, challenge: string, host = '', port = 0): string {
  const ip = host.replace(/^::ffff:/, '') // a dual-stack listener reports IPv4 addresses in this form
  return createHmac('sha256', token).update(`hearsay-agent ${challenge} ${ip} ${port}`).digest('base64url')
}

function sha256(text: string): Buffer {
  return createHash('sha256').update(text).digest()
}
