import { listNames } from 'hearsay-common'
import type { PluginContext } from '../../node/plugin.ts'
import type { Finding } from '../../transport/ports.ts'

/** A finding is logged once it has lasted from one check to the next. Most end by themselves before that. */
const LOG_CHECK_MS = 15_000
/** Explains the command that gives missing members up. */
export const TAKE_OVER = 'run "hearsay take-over", or call node.partition.forgetMissing()'

/** Explains why a cluster has not formed. @param incompatible - The members that run another version. */
export function describeForming(running: number, expected: number, incompatible: readonly string[]): Finding {
  if (incompatible.length > 0)
    return {
      code: 'ERR_NO_QUORUM',
      message: `the cluster forms no majority while these run an incompatible version of hearsay: ${listNames(incompatible)}`,
      advice: 'stop them, and start them with this version',
    }
  return {
    code: 'ERR_NO_QUORUM',
    message: `the cluster has had no majority yet, and this node sees ${running} of the ${expected} expected nodes`,
    advice: `start all expected nodes with the partition option, and check that they can reach their seeds, and read their findings; if no other node runs or will start, ${TAKE_OVER}`,
  }
}

/** Explains why a node in strict mode has no majority, although it holds a lease. */
export function describeTooFew(running: number, expected: number): Finding {
  return {
    code: 'ERR_NO_QUORUM',
    message: `strict mode needs more than half of the ${expected} expected nodes, and this node sees ${running}`,
    advice: `start the missing nodes, or repair the network; if they have stopped for good, ${TAKE_OVER} on each node`,
  }
}

/** Explains the risk of a cluster that has outgrown `expected`. */
export function describeGrown(members: number, expected: number): Finding {
  return {
    code: 'ERR_EXPECTED_TOO_LOW',
    message: `partition.expected is ${expected}, but ${members} nodes have the option: if ${expected} restart without a data directory, and know nothing of the others, they form a second majority`,
    advice: `set partition.expected to ${members} in a rolling deploy`,
  }
}

/** Warns of each finding that lasts, once. */
export function logLasting(context: Pick<PluginContext, 'host' | 'warn'>, findings: () => readonly Finding[]): void {
  const { host } = context
  const check = (previous: ReadonlyMap<string, number>): void => {
    const counts = new Map<string, number>()
    for (const { code, message, advice } of findings()) {
      counts.set(code, (previous.get(code) ?? 0) + 1)
      if (counts.get(code) === 2) context.warn({ code, message: `${message}; ${advice}` })
    }
    host.schedule(LOG_CHECK_MS, () => check(counts))
  }
  host.schedule(LOG_CHECK_MS, () => check(new Map()))
}
