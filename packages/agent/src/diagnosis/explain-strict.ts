import type { HearsayNode } from 'hearsay'
import type { Conclusion } from './explain.ts'

/** The reasons for refusing a node in strict mode. Each entry has an error code, the problem and the fix. */
const REFUSALS = [
  ['ERR_UNTRUSTED', 'a key that no operator or allow-list of this node vouches for', 'check its certificate'],
  ['ERR_STRICT_MODE', 'strict mode set differently', 'use strict mode on all members or on none'],
] as const

/** Returns the names of the current and former members whose latest key is revoked. */
export function revokedMembers(node: HearsayNode): Set<string> {
  const holders = new Map(Object.entries(node.publicKeys()).map(([name, publicKey]) => [publicKey, name]))
  const former = (name?: string): string | undefined => (name && node.member(name) === undefined ? name : undefined)
  return new Set(node.revocations().flatMap(({ publicKey, name }) => holders.get(publicKey) ?? former(name) ?? []))
}

/** Explains the status of a member whose key has been revoked. */
export function explainRevocation(name: string): Conclusion {
  return {
    conclusion: `An operator has revoked the key of ${name}, so all members refuse it.`,
    advice:
      'Do not give it a new cluster key. Once its host can be trusted, it can return with a new key and certificate.',
    isGuess: false,
  }
}

/**
 * Returns one sentence of advice for each reason why this node has refused other nodes. This node does not record which
 * nodes it refused, so the advice can only say that `name` might be one of them.
 */
export function describeRefusals(node: HearsayNode, name: string): string[] {
  const { dropped } = node.stats()
  return REFUSALS.filter(([code]) => dropped[code]).map(
    ([code, problem, remedy]) =>
      `This node has refused a node with ${problem} (${code}): if that is ${name}, ${remedy}.`,
  )
}
