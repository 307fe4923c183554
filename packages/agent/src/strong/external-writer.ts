import { HearsayError } from 'hearsay'
import type { StrongStore } from 'hearsay/plugins'
import type { StrongOperation } from 'hearsay/unstable/admin'
import type { LocalService } from '../services/api.ts'
import type { ExternalCheck, ExternalParts } from '../services/external-nodes.ts'
import { KEYS, put, textOf } from './catalog-keys.ts'

type Encoded = { node?: ExternalParts['node']; services?: LocalService[]; checks?: ExternalCheck[] }

/** Parses the value that is stored for an external node. */
export function decodeParts(text: string): ExternalParts {
  const { node, services = [], checks = [] } = JSON.parse(text) as Encoded
  const byId = <T extends { readonly id: string }>(items: T[]): Map<string, T> =>
    new Map(items.map((item) => [item.id, item]))
  return { node, services: byId(services), checks: byId(checks) }
}

function encodeParts({ node, services, checks }: ExternalParts): string {
  const attached = [...checks.values()].filter(({ serviceId }) => serviceId === '' || services.has(serviceId))
  return JSON.stringify({ node, services: [...services.values()], checks: attached })
}

/** Copies external nodes to a store that is new or has lost its data. Skips the nodes that are already in the store. */
export async function copyExternalNodes(
  store: StrongStore,
  nodes: AsyncIterable<[string, ExternalParts]>,
): Promise<void> {
  for await (const [name, parts] of nodes) {
    const guards = [KEYS.externalCopied, KEYS.external + name].map((key) => ({ key, modRevision: 0 }))
    await store.transact({ guards, operations: [put(KEYS.external + name, encodeParts(parts)), put(KEYS.version, '')] })
  }
  await store.transact({ operations: [put(KEYS.externalCopied, '')] })
}

/**
 * Applies `edit` to the strong store's entry for an external node. Uses compare-and-swap, because several agents can
 * change the node concurrently.
 *
 * @throws {HearsayError} `ERR_OUTCOME_UNKNOWN`; the errors of `edit`.
 */
export async function writeExternalNode(
  store: StrongStore,
  name: string,
  edit: (parts: ExternalParts) => void,
  signal: AbortSignal,
): Promise<void> {
  const key = KEYS.external + name
  try {
    for (let isDone = false; !isDone; ) {
      const [entry] = (await store.read({ key }, { signal })).entries
      const parts = decodeParts(entry === undefined ? '{}' : textOf(entry.value))
      edit(parts)
      const text = encodeParts(parts)
      if (entry !== undefined && textOf(entry.value) === text) return
      const write: StrongOperation = parts.node === undefined ? { type: 'delete', key } : put(key, text)
      const guards = [{ key, modRevision: entry?.modRevision ?? 0 }]
      isDone = (await store.transact({ guards, operations: [write, put(KEYS.version, '')] }, { signal })).succeeded
    }
  } catch (cause) {
    if (!(cause instanceof HearsayError)) throw cause
    const problem = signal.aborted ? 'no response' : cause.message
    const message = `the change is in effect, but consistent reads may not see it; repeat the request, because the strong store did not confirm it: ${problem}`
    throw new HearsayError('ERR_OUTCOME_UNKNOWN', message, { cause })
  }
}
