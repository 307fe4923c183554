import { lookup, Resolver } from 'node:dns/promises'
import { readFile } from 'node:fs/promises'
import { isIP } from 'node:net'

/** How long to wait for the system's resolver before also trying the hosts file and a direct DNS query. */
const FALLBACK_AFTER_MS = 500
/** The options of the fallback DNS query: its timeout in milliseconds, and the number of attempts. */
const RESOLVER_OPTIONS = { timeout: 2000, tries: 1 }

/**
 * Returns the IP addresses of a host, or rejects with the error of the system's resolver.
 *
 * If the system's resolver is slow, this function also tries the hosts file and a direct DNS query. Without this
 * fallback, two stuck lookups would block all others, because Node.js runs only two `getaddrinfo` calls at a time.
 */
export function lookUpHost(host: string): Promise<readonly string[]> {
  return new Promise((resolve, reject) => {
    const fallback = setTimeout(() => {
      void lookUpDirectly(host).then((addresses) => addresses.length > 0 && resolve(addresses))
    }, FALLBACK_AFTER_MS)
    lookup(host, { all: true })
      .finally(() => clearTimeout(fallback))
      .then((found) => resolve(found.map(({ address }) => address)), reject)
  })
}

async function lookUpDirectly(host: string): Promise<readonly string[]> {
  const listed = (await readFile('/etc/hosts', 'utf8').catch(() => ''))
    .split('\n')
    .map((line) => line.replace(/#.*/, '').trim().toLowerCase().split(/\s+/))
    .flatMap(([address = '', ...names]) => (isIP(address) !== 0 && names.includes(host.toLowerCase()) ? address : []))
  if (listed.length > 0) return listed
  const resolver = new Resolver(RESOLVER_OPTIONS)
  const queries = [resolver.resolve4(host), resolver.resolve6(host)]
  return (await Promise.all(queries.map((query) => query.catch(() => [])))).flat()
}
