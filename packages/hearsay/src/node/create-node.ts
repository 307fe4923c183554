import { crc32 } from 'node:zlib'
import { setSha256 } from '../base/sha256.ts'
import { setCrc32 } from '../codec/index.ts'
import type { NodeOptions } from './api.ts'
import { assertNotAborted } from './errors.ts'
import { HearsayNode } from './hearsay-node.ts'
import { checkOptions } from './node-options.ts'
import { sha256 } from './payloads/chunk-hashes.ts'
import { type PacketFilter, SocketRuntime } from './socket-runtime.ts'

/**
 * Creates a node that listens for UDP and TCP on one port.
 *
 * The node detects failures with SWIM (Das et al., 2002) and Lifeguard (Dadgar et al., 2018), and is wire-compatible
 * with HashiCorp's memberlist and Serf. Resolves once the sockets are bound. Seeds are joined in the background; `await
 * node.ready` waits for the first one to respond.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_BAD_ADDRESS`, `ERR_BAD_KEY`, `ERR_BAD_CERTIFICATE` or
 *   `ERR_TAGS_TOO_LARGE` for an invalid option; `ERR_INSECURE_BIND` for a non-loopback address without a key;
 *   `ERR_NO_ADVERTISE` if there is no address to advertise; `ERR_PORT_IN_USE`;
 *   `ERR_MISSING_DEPENDENCY` for an `mdns:` seed without the `multicast-dns` package; `ERR_ABORTED`; `ERR_NO_SUCH_FILE`,
 *   `ERR_DISK_FULL` or `ERR_FILE` if the `keyring` file is not accessible.
 * @throws {OptionError} If a protocol setting, such as one in `swim`, is invalid.
 * @example
 * const a = await createNode({ name: 'a', bind: '127.0.0.1:7946' })
 * const b = await createNode({ name: 'b', bind: '127.0.0.1:7947', join: a.address })
 * await b.ready
 * console.log(b.members().map((member) => member.name)) // ['a', 'b']
 */
export function createNode(options: NodeOptions = {}): Promise<HearsayNode> {
  return openNode(options)
}

/** @internal Like `createNode`, with a packet filter that lets tests partition the network. */
export async function openNode(options: NodeOptions, packetFilter?: PacketFilter): Promise<HearsayNode> {
  const { signal } = options
  assertNotAborted(signal)
  const checked = checkOptions(options)
  for (const seed of checked.seeds) if ('load' in seed) await seed.load?.()
  setSha256(sha256)
  setCrc32(crc32)
  const runtime = await SocketRuntime.open({
    bind: checked.bind,
    advertise: checked.advertise,
    cipher: checked.keyring,
    label: checked.label,
    dialect: checked.dialect === 'serf' ? 'serf' : 'memberlist', // Alertmanager messages are decoded above the codec
    compress: checked.compress,
    transport: checked.transport,
    tls: checked.tls,
    streamTimeoutMs: checked.swim.streamTimeoutMs,
    packetFilter,
  })
  try {
    await checked.keyringManager?.init()
    assertNotAborted(signal) // it may have been aborted while the sockets were binding
  } catch (error) {
    await runtime.close()
    throw error
  }
  const node = new HearsayNode(checked, runtime, options.logger)
  node.start()
  node.closeOn(signal)
  return node
}
