import { checkNoOptions } from 'hearsay-common'
import type { Plugin } from '../../node/plugin.ts'
import { CrdtRegistry } from './crdt-registry.ts'
import type { Crdt, CrdtState } from './protocol/types/crdt.ts'
import type { DurableCrdtOptions, OpenCrdtOptions, ReplicatedValue } from './replicated-value.ts'

export { type CrdtOptions, type DurableCrdtOptions, type OpenCrdtOptions, ReplicatedValue } from './replicated-value.ts'
export type { CrdtState, ReplicaContext } from './protocol/types/crdt.ts'

/** The method that {@link crdt} adds to a node. */
export interface CrdtApi {
  /**
   * Opens a CRDT and persists it in a folder, so that the CRDT survives a restart of all nodes. Resolves once the
   * folder has been read. Updates reach the disk within milliseconds; call `flush()` to wait for them. Needs the `lmdb`
   * package.
   *
   * @throws {HearsayError} `ERR_BAD_OPTION` if the folder holds other data; `ERR_CORRUPT` if it is damaged;
   *   `ERR_UNSUPPORTED` if it has a newer format; `ERR_BUSY` if it is in use; `ERR_FILE`; `ERR_DISK_FULL`;
   *   `ERR_MISSING_DEPENDENCY`; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const flags = await node.crdt('flags', LwwMap, { durable: './data/flags' })
   * flags.value.set('dark-mode', true)
   * await flags.flush()
   */
  crdt<S extends CrdtState<S>, Api>(
    name: string,
    type: Crdt<S, Api>,
    options: DurableCrdtOptions,
  ): Promise<ReplicatedValue<Api>>
  /**
   * Opens a conflict-free replicated data type (CRDT). Any node can update the value without coordination, and all
   * replicas converge.
   *
   * A node with a `dataDir` keeps the value there, and reads it in the background: `ready()` waits for that, and rejects
   * if it fails. Without a `dataDir`, the value stays in memory until no node has it open.
   *
   * @param name - 1 to 128 bytes of UTF-8.
   * @param type - The CRDT class, such as `GCounter`, `OrSet` or `LwwMap`. It must be the same on every node.
   * @throws {HearsayError} `ERR_BUSY` if a CRDT with this name is already open with another type; `ERR_BAD_OPTION`;
   *   `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const flags = node.crdt('flags', LwwMap)
   * flags.value.set('dark-mode', true)
   */
  crdt<S extends CrdtState<S>, Api>(name: string, type: Crdt<S, Api>, options?: OpenCrdtOptions): ReplicatedValue<Api>
}

/**
 * Adds conflict-free replicated data types (CRDTs). A member stores or relays CRDTs only if it has this plugin.
 *
 * @example
 * import { crdt } from 'hearsay/plugins'
 *
 * const node = await createNode({ plugins: [crdt()] })
 * node.crdt('starts', GCounter).value.add(1)
 */
export function crdt(...none: []): Plugin<CrdtApi> {
  checkNoOptions('crdt', none, 'node.crdt(name, type, options)')
  return {
    name: 'crdt',
    setup(context) {
      const registry = new CrdtRegistry(context)
      context.hook('start', () => void context.joined.then(() => registry.onJoined()))
      context.membership.swim.on('member-gone', () => registry.onMemberGone())
      context.hook('drain', (drain) => registry.drain(drain))
      context.hook('closing', () => registry.abort())
      context.hook('close', () => registry.released())
      context.diagnose(() => registry.findings())
      const open = <S extends CrdtState<S>>(
        name: string,
        type: Crdt<S, unknown>,
        options: OpenCrdtOptions | DurableCrdtOptions = {},
      ): unknown =>
        isDurable(options) ? registry.openDurable(name, type, options) : registry.open(name, type, options)
      return { crdt: open as CrdtApi['crdt'] }
    },
  }
}

function isDurable(options: OpenCrdtOptions | DurableCrdtOptions | null): options is DurableCrdtOptions {
  return typeof options?.durable === 'string'
}
