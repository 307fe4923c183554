import {
  badOption,
  checkOptions,
  checkValue,
  errorMessage,
  HearsayError,
  type HearsayErrorCode,
  isUint8Array,
  matching,
  positiveNumbers,
} from 'hearsay-common'
import type { ClosableStorage } from '../../host/host.ts'
import type { Plugin } from '../../node/plugin.ts'
import type { Context } from '../../plugin-api/context.ts'
import { diskMonitor } from '../../plugin-api/disk-monitor.ts'
import { awaitsCluster, openDurableFolder } from '../../plugin-api/durable-folder.ts'
import {
  arrayOf,
  isCount,
  isFlag,
  numberUpTo,
  objectOf,
  orUndefined,
  type Shape,
  textUpTo,
} from '../../plugin-api/shape.ts'
import { secretCopyName } from '../../plugin-api/shared-folder.ts'
import { decodeBounded, encodeStructured } from '../../plugin-api/structured-codec.ts'
import { RemoteError, type RpcApi, rpc } from '../rpc/index.ts'
import type { StrongRange, StrongStore, StrongTransaction } from './api.ts'
import { type ChangeBatch, type StrongBackend, StrongClient } from './client.ts'
import { POLL_MS, StrongEngine } from './engine.ts'
import { type LockNotice, LostLocks, takesLock, witnessLocks } from './lost-locks.ts'
import { checkLeaseId, checkRange, checkRevision, checkTransaction, LEASE_TTL } from './validate.ts'

const METHOD = 'hearsay.strong-store'
const DEFAULT_MAX_BYTES = 268_435_456
/** An effectively infinite RPC timeout. The client has its own deadline, which aborts the request. */
const NO_TIMEOUT_MS = 0x7fffffff
/** After one of these rpc errors, the request may or may not have run. */
const INTERRUPTIONS: readonly unknown[] = ['ERR_MEMBER_LOST', 'ERR_TIMEOUT', 'ERR_ABORTED', 'ERR_CLOSED']

/** Options for {@link embeddedStore}. */
export interface EmbeddedStoreOptions {
  /** The name of the one node that holds the data. Set this option to the same value on all nodes. */
  readonly server: string
  /**
   * The folder in which the `server` node saves the data. Default: a folder in that node's `dataDir`. Without either,
   * a restart of that node loses all keys and leases, and it grants no lock until the lost ones have expired.
   */
  readonly path?: string | undefined
  /** The maximum size of the data. All data is kept in memory. Default: 256 MiB. */
  readonly maxBytes?: number | undefined
}

/** The API that the `embeddedStore` plugin adds to a node. */
export interface EmbeddedStoreApi {
  /** The store, which is closed with the node. */
  readonly strongStore: StrongStore
}

type Request =
  | readonly ['transact', StrongTransaction]
  | readonly ['grant', ttlMs: number]
  | readonly ['renew' | 'revoke', id: string]
  | readonly ['poll', StrongRange, afterRevision: number]
  | readonly ['status']

/**
 * The server's response: a result, or an error if the server refused the request. A refused request was not applied.
 */
type Response = Partial<LockNotice> &
  ({ readonly result: unknown } | { readonly code: HearsayErrorCode; readonly message: string })

const MAX_REQUEST = { values: 8192, objects: 8192, names: 64 }
/** The limits for decoding a response. Each entry counts as six values, of which two are objects. */
const MAX_RESPONSE = { values: 1_048_576, objects: 350_000, names: 64 }
const isText = textUpTo(4096)
const isEntry = objectOf({
  key: isText,
  value: isUint8Array,
  createRevision: isCount,
  modRevision: isCount,
  lease: orUndefined(isText),
})
const isChange = objectOf({ key: isText, revision: isCount, entry: orUndefined(isEntry) })
const isRefusal = objectOf({ code: textUpTo(64), message: isText })
const RESULTS: Readonly<Record<Request[0], Shape>> = {
  transact: objectOf({ succeeded: isFlag, revision: isCount, results: arrayOf(arrayOf(isEntry, Infinity), 128) }),
  grant: objectOf({ id: isText, ttlMs: numberUpTo(Number.MAX_SAFE_INTEGER) }),
  renew: isFlag,
  revoke: (result) => result === undefined,
  poll: objectOf({ revision: isCount, changes: arrayOf(isChange, Infinity) }),
  status: objectOf({ leader: orUndefined(isText), peers: arrayOf(isText, 16) }),
}

/**
 * A {@link StrongStore} that runs on one designated node. The other nodes reach it through rpc. It is not highly
 * available: while that node is down, all calls fail. Use `etcdStore()` in production.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`
 * @example
 * const node = await createNode({ name: 'db', plugins: [embeddedStore({ server: 'db', path: 'strong' })] })
 * const { entries } = await node.strongStore.read({ prefix: 'config/' })
 */
export function embeddedStore(options: EmbeddedStoreOptions): Plugin<EmbeddedStoreApi> {
  checkOptions(options, { server: 'string', path: matching(/./s, 'the path of a folder'), maxBytes: positiveNumbers() })
  const { server = '', path, maxBytes = DEFAULT_MAX_BYTES } = options as Partial<EmbeddedStoreOptions>
  if (server === '') throw badOption('the embedded store needs "server", the name of the node that holds the data')
  return {
    name: 'embedded-store',
    setup(context) {
      const requests = context.use(rpc())
      if (context.node.name === server) serve(context, requests, path, maxBytes)
      const strongStore = new StrongClient(connect(requests, server), context.host)
      context.hook('closing', () => strongStore.close())
      return { strongStore }
    },
  }
}

/** Returns the store's folder below `parent`, which is in the data directory. */
function defaultPath(host: Context['host'], parent: string): string {
  const names = host.files.statSync(parent) === undefined ? [] : host.files.listSync(parent)
  return host.files.resolve(`${parent}/${names.find((name) => name.startsWith('worker-')) ?? secretCopyName(host)}`)
}

function serve(context: Context, requests: RpcApi, folder: string | undefined, maxBytes: number): void {
  const { host, node, settings } = context
  const parent = folder === undefined && settings.dataDir !== undefined && `${settings.dataDir}/strong-store`
  const path = parent === false ? folder : defaultPath(host, parent)
  let storage: ClosableStorage | undefined
  let engine: StrongEngine | undefined
  const disk = context.use(diskMonitor())
  const locks = new LostLocks(context, requests)
  const onFailure = (error: Error): void => {
    const message = `the embedded store cannot write to its disk, and refuses calls until it can: ${error.message}`
    const resume = engine?.suspend(message)
    disk.report('the embedded store', path ?? '', error, async () => {
      await storage?.retry?.()
      resume?.()
    })
    context.warn({ code: 'ERR_FILE', message, peer: 'embedded store', cause: error })
  }
  const start = async (): Promise<void> => {
    if (parent !== false) await host.files.createFolder(parent)
    if (path !== undefined) storage ??= await openDurableFolder(context, path, onFailure, false)
    if (node.isClosed) return storage?.close?.()
    const started = (engine = new StrongEngine(host, storage, maxBytes))
    requests.handle(METHOD, async (payload, call) => {
      try {
        const result = await execute(started, locks, node.address, decodeBounded(payload, MAX_REQUEST) as Request, call)
        return encodeStructured({ result, ...locks.notice } satisfies Response)
      } catch (error) {
        if (!(error instanceof HearsayError)) throw error
        return encodeStructured({ code: error.code, message: error.message, ...locks.notice } satisfies Response)
      }
    })
  }
  context.hook('start', async () => {
    const starting = disk.attempt('the embedded store', path ?? '', start)
    if (path === undefined || !awaitsCluster(context, path)) return starting
    // The hook must not wait here: the store is waiting for the node to join, and the node joins only after its hooks.
    starting.catch(({ code, message }: HearsayError) => node.isClosed || context.warn({ code, message }))
  })
  context.hook('leave', () => engine?.stop(`${node.name} is leaving the cluster`))
  context.hook('close', async () => {
    engine?.fail(`${node.name} was closed`)
    await storage?.close?.()
  })
}

/** Validates and runs a request. The request comes from the network, so the sender's validation cannot be trusted. */
async function execute(
  engine: StrongEngine,
  locks: LostLocks,
  address: string,
  request: Request,
  call: { signal: AbortSignal },
): Promise<unknown> {
  switch (request[0]) {
    case 'transact':
      checkTransaction(request[1])
      if (engine.isNew && takesLock(request[1])) await locks.assertExpired()
      locks.record(request[1], (lease) => engine.ttlOf(lease))
      return engine.transact(request[1])
    case 'grant':
      checkValue('ttlMs', request[1], LEASE_TTL)
      return engine.grantLease(request[1])
    case 'renew':
    case 'revoke':
      checkLeaseId(request[1])
      return request[0] === 'renew' ? engine.renewLease(request[1]) : engine.revokeLease(request[1])
    case 'poll':
      checkRange(request[1])
      checkRevision('afterRevision', request[2])
      return engine.poll(request[1], request[2], call.signal)
    case 'status':
      return engine.transact({ operations: [] }).then(() => ({ leader: address, peers: [address] }))
    default:
      throw new HearsayError('ERR_UNSUPPORTED', 'the embedded store does not know this request')
  }
}

function connect(requests: RpcApi, server: string): StrongBackend {
  const witness = witnessLocks(requests)
  const call = async <T>(message: Request, signal: AbortSignal, timeoutMs = NO_TIMEOUT_MS): Promise<T> => {
    const payload = await requests
      .request(server, METHOD, encodeStructured(message), { signal, timeoutMs })
      .catch((cause: unknown) => {
        const { code } = cause as { readonly code?: unknown }
        if (code === 'ERR_TOO_LARGE' && message[0] === 'transact' && message[1].operations.every(isGet))
          throw new HearsayError(code, 'the result exceeds 16 MiB: read a longer prefix')
        const mayHaveRun = cause instanceof RemoteError || INTERRUPTIONS.includes(code)
        const reason = signal.aborted ? 'no response' : errorMessage(cause)
        const text = code === 'ERR_NO_HANDLER' ? 'it is starting, or is not configured as the server' : reason
        const failure = `the embedded store on "${server}": ${text}`
        throw new HearsayError(mayHaveRun ? 'ERR_OUTCOME_UNKNOWN' : 'ERR_UNAVAILABLE', failure, { cause })
      })
    const response = readResponse(server, message, payload)
    if ('result' in response || response.instance !== undefined) witness(response)
    if ('code' in response) throw new HearsayError(response.code, response.message)
    return response.result as T
  }
  return {
    transact: (transaction, signal) => call(['transact', transaction], signal),
    grantLease: (ttlMs, signal) => call(['grant', ttlMs], signal),
    renewLease: (id, signal) => call(['renew', id], signal),
    revokeLease: (id, signal) => call(['revoke', id], signal),
    status: (signal) => call(['status'], signal),
    async *watch(range, afterRevision, signal) {
      for (let after = afterRevision; ; ) {
        const batch = await call<ChangeBatch>(['poll', range, after], signal, 1.5 * POLL_MS)
        after = batch.revision
        yield batch
      }
    },
  }
}

function readResponse(server: string, [kind]: Request, payload: Uint8Array): Response {
  try {
    const response = decodeBounded(payload, MAX_RESPONSE) as Response
    if ('code' in response ? isRefusal(response) : RESULTS[kind](response.result)) return response
  } catch {
    // reported below
  }
  const message = `the embedded store on "${server}" sent an invalid response, or over 170,000 keys at once`
  // As after a compaction, a watcher must read again: a retry would get the same changes.
  return { code: kind === 'poll' ? 'ERR_COMPACTED' : 'ERR_OUTCOME_UNKNOWN', message }
}

function isGet({ type }: { readonly type: string }): boolean {
  return type === 'get'
}
