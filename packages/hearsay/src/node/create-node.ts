import { crc32 } from 'node:zlib'
import { lendSha256 } from '../base/sha256.ts'
import { lendCrc32 } from '../codec/index.ts'
import type { NodeOptions } from './api.ts'
import { refuseAborted } from './errors.ts'
import { HearsayNode } from './hearsay-node.ts'
import { checkOptions } from './node-options.ts'
import { sha256 } from './payloads/chunk-hashes.ts'
import { type Gate, SocketRuntime } from './socket-runtime.ts'

/**
 * Makes a node on real sockets: UDP and TCP on one port. Resolves once they are bound; seeds are joined in the
 * background (`await node.ready` waits for the first to answer).
 *
 * @throws HearsayError with code ERR_BAD_OPTION, ERR_BAD_ADDRESS, ERR_BAD_KEY, ERR_INSECURE_BIND, ERR_NO_ADVERTISE,
 *   ERR_BAD_CERTIFICATE, ERR_PORT_IN_USE, ERR_TAGS_TOO_LARGE or ERR_ABORTED, and for `keyring` ERR_NO_SUCH_FILE,
 *   ERR_DISK_FULL or ERR_FILE; OptionError for a setting of SWIM
 */
export function createNode(options: NodeOptions = {}): Promise<HearsayNode> {
  return openNode(options)
}

/** @internal what createNode does; tests give a gate with which they cut the network */
export async function openNode(options: NodeOptions, gate?: Gate): Promise<HearsayNode> {
  const { signal } = options
  refuseAborted(signal)
  const checked = checkOptions(options)
  lendSha256(sha256)
  lendCrc32(crc32)
  const runtime = await SocketRuntime.open({
    bind: checked.bind,
    advertise: checked.advertise,
    sealer: checked.keyring,
    label: checked.label,
    dialect: checked.dialect === 'serf' ? 'serf' : 'memberlist', // what Alertmanagers say is read above the codec
    compress: checked.compress,
    transport: checked.transport,
    tls: checked.tls,
    streamTimeoutMs: checked.swim.streamTimeoutMs,
    gate,
  })
  try {
    await checked.keeper?.begin()
    refuseAborted(signal) // while the sockets were bound
  } catch (error) {
    await runtime.close()
    throw error
  }
  const node = new HearsayNode(checked, runtime, options.logger)
  node.start()
  node.closeOn(signal)
  return node
}
