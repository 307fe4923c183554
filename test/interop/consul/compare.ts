/** Fields and headers that Consul added after 1.7, and that current clients read. Only hearsay's answers have them. */
const NEWER_FIELDS: ReadonlySet<string> = new Set([
  'Datacenter',
  'ExposedPort',
  'Interval',
  'PeerName',
  'ServiceSocketPath',
  'SocketPath',
  'Timeout',
  'x-content-type-options',
])

/** Returns the places where hearsay's answer differs from Consul's. */
export function differences(consul: unknown, hearsay: unknown, path = ''): string[] {
  const expected = withoutServer(consul, path)
  if (Array.isArray(expected) && Array.isArray(hearsay) && expected.length === hearsay.length)
    return expected.flatMap((item, i) => differences(item, hearsay[i], `${path}[${i}]`))
  if (isRecord(expected) && isRecord(hearsay)) {
    const keys = new Set([...Object.keys(expected), ...Object.keys(hearsay).filter((key) => !NEWER_FIELDS.has(key))])
    return [...keys].flatMap((key) => differences(expected[key], hearsay[key], `${path}.${key}`))
  }
  if (expected === hearsay) return []
  // Go writes an empty list or map as null, or leaves it out. hearsay always writes it, which every client accepts.
  if ((expected ?? null) === null && isEmpty(hearsay)) return []
  const show = (value: unknown): string => (JSON.stringify(value) ?? 'nothing').slice(0, 300)
  return [`${path}: Consul ${show(expected)}, hearsay ${show(hearsay)}`]
}

/** Removes what the reference has only because it is a server: the service `consul`, and its network segment. */
function withoutServer(value: unknown, path: string): unknown {
  const isServer = (item: unknown): boolean => isRecord(item) && item['ID'] === 'consul' && item['Service'] === 'consul'
  if (Array.isArray(value)) return value.filter((item) => !isServer(item))
  if (!isRecord(value)) return value
  const isKept = ([key]: [string, unknown]): boolean =>
    key !== 'consul-network-segment' && !(key === 'consul' && /^\.body(?:\.Services)?$/.test(path))
  return Object.fromEntries(Object.entries(value).filter(isKept))
}

function isEmpty(value: unknown): boolean {
  return typeof value === 'object' && value !== null && Object.keys(value).length === 0
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
