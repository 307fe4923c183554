import { badOption, didYouMean, errorMessage, HearsayError, splitList } from 'hearsay-common'
import { passwordReader } from 'hearsay-common/settings'
import { type EtcdOptions, etcdStore } from '../etcd/index.ts'
import {
  checkRecordName,
  DEFAULT_RECORD_NAME,
  recordError,
  REQUEST_TIMEOUT_MS,
  type ServiceRecord,
} from './service-record.ts'
import { VersionedRecord } from './versioned-record.ts'

/** The name of the record, and the keys of the agent's setting `etcd`. */
const PARAMETERS = ['record', 'prefix', 'user', 'passwordFile', 'ca', 'cert', 'key'] as const

type Parameters = Readonly<Partial<Record<(typeof PARAMETERS)[number], string>>>

/**
 * Returns a record in one key of etcd.
 *
 * @param target - The client URLs, separated by commas, and then optionally `?` and {@link PARAMETERS}.
 * @throws {HearsayError} `ERR_BAD_OPTION`
 */
export function etcdRecord(target: string): ServiceRecord {
  const [urls = '', ...query] = target.split('?')
  const { record = DEFAULT_RECORD_NAME, prefix = 'hearsay/', ...access } = parseParameters(query.join('?'))
  const key = `witness/${checkRecordName(record)}`
  const store = etcdStore({ endpoints: splitList(urls), prefix, ...accessOptions(access) })
  const explain = (error: unknown): never => {
    throw etcdError(error, prefix + key)
  }
  return new VersionedRecord<number>(`etcd:${record}`, {
    async get(signal) {
      const { entries } = await store.read({ key }, { signal, timeoutMs: REQUEST_TIMEOUT_MS }).catch(explain)
      const [entry] = entries
      return { value: entry && Buffer.from(entry.value).toString(), version: entry?.modRevision ?? 0 }
    },
    async put(value, modRevision, signal) {
      const transaction = {
        guards: [{ key, modRevision }],
        operations: [{ type: 'put' as const, key, value: Buffer.from(value) }],
      }
      const result = await store.transact(transaction, { signal, timeoutMs: REQUEST_TIMEOUT_MS }).catch(explain)
      return result.succeeded ? result.revision : undefined
    },
    close: () => store.close(),
  })
}

function parseParameters(query: string): Parameters {
  const parameters = Object.fromEntries(new URLSearchParams(query))
  const unknown = Object.keys(parameters).find((name) => !(PARAMETERS as readonly string[]).includes(name))
  if (unknown === undefined) return parameters
  const advice = didYouMean(unknown, PARAMETERS, '.')
  throw badOption(`the witness in etcd has a parameter that is none of ${PARAMETERS.join(', ')}${advice}`, 'witness')
}

function accessOptions({ user, passwordFile, ...tls }: Parameters): Omit<EtcdOptions, 'endpoints'> {
  const options = { user, tls: Object.keys(tls).length > 0 ? tls : undefined }
  try {
    return { ...options, password: passwordFile && passwordReader(passwordFile) }
  } catch (error) {
    // The path is left out, because it may be the password itself.
    const reason = (error as NodeJS.ErrnoException).code ?? 'it is not a text file'
    throw badOption(`the passwordFile of the witness in etcd cannot be read (${reason})`, 'witness')
  }
}

/** The message omits the endpoint, because each retry may end at another one. */
function etcdError(error: unknown, key: string): HearsayError {
  const problem = errorMessage(error)
    .replace(/^.*etcd at \S+: /s, '')
    .replace(/^(?:connect|getaddrinfo) (\w+) .*/s, '$1')
  if (problem.includes('authentication failed'))
    return recordError('etcd rejects the user or the password', 'correct the parameters user and passwordFile')
  if (problem.includes('user name is empty'))
    return recordError('etcd requires a login', 'add the parameters user and passwordFile')
  if (problem.includes('permission denied'))
    return recordError(`the etcd user may not use the key ${key}`, 'grant its role readwrite on that key')
  return recordError(`etcd cannot be used (${problem})`, 'check its health, its URLs and the TLS files')
}
