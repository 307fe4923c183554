/** The part of Node's `Resolver` that {@link searchDns} uses. */
export interface AddressResolver {
  resolve4(name: string): Promise<string[]>
  resolve6(name: string): Promise<string[]>
}

const NO_SUCH_RECORD: readonly unknown[] = ['ENOTFOUND', 'ENODATA']

/**
 * Looks up a host with the search domains of `resolv.conf`, which Node's `Resolver` ignores. Without them, a pod's name
 * for a Service, such as `web.shop`, would find the public host of that name.
 *
 * @param resolvConf - The text of the file.
 * @returns No addresses if the host does not exist, or if a name server fails: a later domain could have another host.
 */
export async function searchDns(host: string, resolvConf: string, resolver: AddressResolver): Promise<string[]> {
  for (const name of namesToTry(host, resolvConf)) {
    const answers = await Promise.allSettled([resolver.resolve4(name), resolver.resolve6(name)])
    const addresses = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []))
    const hasFailed = answers.some(
      (answer) => answer.status === 'rejected' && !NO_SUCH_RECORD.includes((answer.reason as { code?: string }).code),
    )
    if (addresses.length > 0 || hasFailed) return addresses
  }
  return []
}

function namesToTry(host: string, resolvConf: string): string[] {
  if (host.endsWith('.')) return [host]
  const last = (pattern: RegExp): string | undefined => [...resolvConf.matchAll(pattern)].at(-1)?.[1]
  const domains = last(/^(?:search|domain)[ \t]+([^#;\n]*)/gm)?.match(/\S+/g) ?? []
  const minDots = Number(last(/^options.*\bndots:(\d+)/gm) ?? 1)
  const qualified = domains.filter((domain) => domain !== '.').map((domain) => `${host}.${domain}`)
  return host.split('.').length > minDots ? [host, ...qualified] : [...qualified, host]
}
