import { lookup, Resolver } from 'node:dns/promises'
import { readFile } from 'node:fs/promises'
import { isIP } from 'node:net'
import { performance, setTimeout } from 'hearsay-common/node'
import type { Finding } from '../../transport/ports.ts'
import { searchDns } from './search-dns.ts'

/** How long to wait for the system's resolver before also trying the hosts file and a direct DNS query. */
const FALLBACK_AFTER_MS = 500
/** The options of the fallback DNS query: its timeout in milliseconds, and the number of attempts. */
const RESOLVER_OPTIONS = { timeout: 2000, tries: 1 }
/** A lookup that takes longer than this counts as failed until it ends. */
const SLOW_MS = 3000
/** How long a failed lookup is reported if the name is not looked up again. */
const REPORTED_MS = 60_000
const MAX_NAMES = 4096

interface NameState {
  /** The running lookup. It cannot be canceled, so callers share it. Otherwise lookups would pile up in an outage. */
  pending?: Promise<readonly string[]> | undefined
  /** The latest answer, unless the name has since been found not to exist. */
  known?: readonly string[] | undefined
  failedAt?: number | undefined
}

/** The names that this process has looked up, the most recent one last. */
const names = new Map<string, NameState>()

/**
 * Returns the IP addresses of a host, or rejects with the error of the system's resolver.
 *
 * If the system's resolver is slow, this function also tries the hosts file and a direct DNS query. Without this
 * fallback, two stuck lookups would block all others, because Node.js runs only two `getaddrinfo` calls at a time.
 *
 * @example
 * const addresses = await lookUpHost('localhost')
 */
export function lookUpHost(host: string): Promise<readonly string[]> {
  return new Promise((resolve, reject) => {
    const fallback = setTimeout(() => {
      void lookUpDirectly(host).then((addresses) => addresses.length > 0 && resolve(addresses))
    }, FALLBACK_AFTER_MS)
    askSystem(host)
      .finally(() => fallback.close())
      .then(resolve, reject)
  })
}

/**
 * A `lookup` option for sockets that outlasts an outage of the name servers. Names in the hosts file never wait for
 * other lookups. While the name servers fail or are slow, other names keep their last known addresses, as in RFC 8767.
 *
 * @example
 * const options = { host: 'localhost', port: 8080, lookup: socketLookup }
 */
export function socketLookup(
  host: string,
  options: { readonly all?: boolean | undefined },
  callback: (error: Error | null, found: string | { address: string; family: number }[], family?: number) => void,
): void {
  const onFound = (addresses: readonly string[]): void => {
    const all = addresses.map((address) => ({ address, family: isIP(address) }))
    callback(null, options.all ? all : (addresses[0] as string), all[0]?.family)
  }
  const onError = (error: Error): void => callback(error, [])
  lookUpOrRecall(host).then(onFound, onError)
}

/**
 * Returns the finding `ERR_NAME_SERVER` while the name servers do not answer this process's lookups of host names.
 *
 * @example
 * for (const { message } of nameServerFindings()) console.log(message)
 */
export function nameServerFindings(): Finding[] {
  const since = performance.now() - REPORTED_MS
  const failing = [...names].filter(([, { failedAt, pending }]) => failedAt && (pending || failedAt > since))
  if (failing.length === 0) return []
  const message = `the name servers do not resolve ${failing.length} host name(s), such as ${failing[0]?.[0]}`
  const advice = 'check the name servers of this host; health checks use the last known addresses meanwhile'
  return [{ code: 'ERR_NAME_SERVER', message, advice }]
}

async function lookUpOrRecall(host: string): Promise<readonly string[]> {
  const listed = await lookUpLocally(host)
  if (listed.length > 0) return listed
  const { known, failedAt } = names.get(host) ?? {}
  if (known === undefined) return lookUpHost(host)
  return new Promise((resolve, reject) => {
    const recall = setTimeout(() => resolve(known), failedAt === undefined ? FALLBACK_AFTER_MS : 0)
    askSystem(host)
      .finally(() => recall.close())
      .then(resolve, (error: unknown) => (names.get(host)?.known ? resolve(known) : reject(error)))
  })
}

function askSystem(host: string): Promise<readonly string[]> {
  const state = names.get(host) ?? {}
  names.delete(host)
  if (names.set(host, state).size > MAX_NAMES) names.delete(names.keys().next().value as string)
  state.pending ??= recordLookup(host, state).finally(() => (state.pending = undefined))
  return state.pending
}

async function recordLookup(host: string, state: NameState): Promise<readonly string[]> {
  const slow = setTimeout(() => (state.failedAt = performance.now()), SLOW_MS).unref()
  try {
    state.known = (await lookup(host, { all: true })).map(({ address }) => address)
    state.failedAt = undefined
    return state.known
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAI_AGAIN') state.failedAt = performance.now()
    else state.known = state.failedAt = undefined
    throw error
  } finally {
    slow.close()
  }
}

/** Searches the hosts file. `localhost` resolves even without an entry (RFC 6761). */
async function lookUpLocally(host: string): Promise<readonly string[]> {
  const name = host.toLowerCase()
  const listed = (await readFile('/etc/hosts', 'utf8').catch(() => ''))
    .toLowerCase()
    .split('\n')
    .filter((line) => line.includes(name))
    .map((line) => line.replace(/#.*/, '').trim().split(/\s+/))
    .flatMap(([address = '', ...aliases]) => (isIP(address) !== 0 && aliases.includes(name) ? address : []))
  return listed.length === 0 && name === 'localhost' ? ['127.0.0.1', '::1'] : listed
}

async function lookUpDirectly(host: string): Promise<readonly string[]> {
  const listed = await lookUpLocally(host)
  if (listed.length > 0) return listed
  const resolvConf = await readFile('/etc/resolv.conf', 'utf8').catch(() => '')
  return searchDns(host, resolvConf, new Resolver(RESOLVER_OPTIONS))
}
