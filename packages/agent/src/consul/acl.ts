import { createHash } from 'node:crypto'
import { HearsayError } from 'hearsay'
import { checkOptions } from 'hearsay-common'
import { type AclResource, ConsulError, type ConsulRequest, type Permissions } from './route.ts'

/**
 * The role of a built-in token (one not defined in the ACL). `owner` may do everything; `reader` may only read the
 * dashboard's data.
 */
export type Role = 'owner' | 'reader'

/**
 * The access rules of the Consul-compatible API. A rule has the form `RESOURCE:NAME:ACCESS`, such as
 * `service:web:write`. An empty `NAME` matches everything. A `NAME` that ends with `*` matches by prefix. For the `kv`
 * resource, every `NAME` matches by prefix.
 */
export interface AclOptions {
  /**
   * Tokens with limited rights, keyed by name. The name appears in error messages. The agent's own token allows
   * everything.
   */
  readonly tokens?: Readonly<Record<string, AclToken>> | undefined
  /**
   * The rules that apply to every request from loopback, with or without a token. Default: `service::read` and
   * `node::read`.
   */
  readonly anonymous?: readonly string[] | undefined
  /** The rules that apply to every request from any address, with or without a token. Default: none. */
  readonly anonymousRemote?: readonly string[] | undefined
  /**
   * Whether to allow every request from a loopback address, ignoring the request's token. Consul behaves this way by
   * default. Default: `false`.
   */
  readonly openLoopback?: boolean | undefined
  /**
   * The host names that clients can use to reach the agent without a token. `localhost` is always allowed. Default:
   * none.
   */
  readonly hosts?: readonly string[] | undefined
}

/** A token defined in {@link AclOptions}. Each token has either `secret` or `secretSha256`. */
export interface AclToken {
  /** The secret that clients present: 22 to 1024 random ASCII characters, such as a UUID. */
  readonly secret?: string | undefined
  /** The SHA-256 hash of the secret, in hexadecimal. */
  readonly secretSha256?: string | undefined
  readonly rules: readonly string[]
}

const RESOURCES: readonly AclResource[] = ['service', 'node', 'kv', 'session', 'event', 'agent', 'operator']
const RULE = new RegExp(`^(${RESOURCES.join('|')}):(.*):(read|write)$`, 's')

/** The permissions granted by a list of ACL rules. */
export class RulePermissions implements Permissions {
  readonly rules: readonly string[]
  readonly tokenName: string | undefined
  readonly #grants: readonly { resource: string; name: string; isPrefix: boolean; mayWrite: boolean }[]

  /** @throws HearsayError ERR_BAD_OPTION for an invalid rule. */
  constructor(rules: readonly string[], tokenName?: string) {
    this.rules = rules
    this.tokenName = tokenName
    this.#grants = rules.map((rule) => {
      const [, resource, name = '', access] = (typeof rule === 'string' ? RULE.exec(rule) : null) ?? []
      if (resource === undefined)
        throw badAcl(`the rule "${rule}" must be RESOURCE:NAME:read or :write, for one of ${RESOURCES.join(', ')}`)
      const isPrefix = name === '' || name.endsWith('*') || resource === 'kv'
      return { resource, name: name.replace(/\*$/, ''), isPrefix, mayWrite: access === 'write' }
    })
  }

  allows(resource: AclResource, name: string, access: 'read' | 'write'): boolean {
    return this.#grants.some(
      (grant) =>
        grant.resource === resource &&
        (grant.mayWrite || access === 'read') &&
        (grant.isPrefix ? name.startsWith(grant.name) : name === grant.name),
    )
  }

  require(resource: AclResource, name: string, access: 'read' | 'write'): void {
    if (this.allows(resource, name, access)) return
    const lacks = `lacks permission '${resource}:${access}' on ${JSON.stringify(name)}`
    const message =
      this.tokenName === undefined
        ? `anonymous token ${lacks}. ${TOKEN_ADVICE}, or start the agent with --acl-open-loopback`
        : `token with AccessorID '${this.tokenName}' ${lacks}. Use another token, or one with that rule in the "acl" setting`
    throw new ConsulError(403, `Permission denied: ${message}`)
  }
}

/**
 * Rejects a list request if the client has no read access at all to `resource`. An empty list would look like an outage
 * to the client.
 * @throws ConsulError 403
 */
export function requireSomeRead(permissions: Permissions, resource: AclResource): void {
  if (!hasRuleFor(permissions, resource)) permissions.require(resource, '', 'read')
}

/** Returns whether the permissions include any rule for `resource`. */
export function hasRuleFor({ rules }: Permissions, resource: AclResource): boolean {
  return rules.some((rule) => rule.startsWith(`${resource}:`))
}

/** Returns whether all services and nodes may be read. */
export function mayReadCatalog(permissions: Permissions): boolean {
  return permissions.allows('service', '', 'read') && permissions.allows('node', '', 'read')
}

/** Returns the `X-Consul-Results-Filtered-By-ACLs` header if `isFiltered` is true, and otherwise no headers. */
export function aclFilterHeader(isFiltered: boolean): Record<string, string> {
  return isFiltered ? { 'X-Consul-Results-Filtered-By-ACLs': 'true' } : {}
}

const TOKEN_ADVICE = 'Set CONSUL_HTTP_TOKEN or the X-Consul-Token header to the output of "hearsay token"'
const ALL_RULES = RESOURCES.map((resource) => `${resource}::write`)
const OWNER = new RulePermissions(ALL_RULES, 'agent')
const BY_ROLE = { owner: OWNER, reader: new RulePermissions(['service::read', 'node::read'], 'read-only') }
const OPEN = new RulePermissions(ALL_RULES)
const INSECURE = new RulePermissions(ALL_RULES)

/**
 * Returns true if the client presented a valid token, or if HTTP authentication is turned off. Connecting from loopback
 * does not count.
 */
export function isAuthenticated(permissions: Permissions): boolean {
  return permissions.tokenName !== undefined || permissions === INSECURE
}

/** The agent's own tokens. */
interface OwnTokens {
  readonly isHttpOpen: boolean
  roleOf(token: string): Role | undefined
}

/** Two sets of permissions for the same client: one for loopback requests, and one for remote requests. */
type ByOrigin = Readonly<Record<'loopback' | 'remote', Permissions>>

/** Determines the permissions of each request. An `Acl` is immutable, so a configuration reload creates a new one. */
export class Acl {
  readonly hosts: readonly string[]
  readonly #anonymous: ByOrigin
  readonly #isLoopbackOpen: boolean
  /**
   * The permissions of each token, keyed by the hash of its secret. Without hashing, the duration of a lookup could
   * reveal the secret.
   */
  readonly #tokens = new Map<string, ByOrigin>()

  /** @throws HearsayError ERR_BAD_OPTION */
  constructor(options: AclOptions = {}) {
    const lists = { anonymous: 'array', anonymousRemote: 'array', hosts: 'array' } as const
    checkOptions(options, { tokens: 'object', openLoopback: 'boolean', ...lists })
    const { tokens = {}, anonymous = ['service::read', 'node::read'], anonymousRemote = [], hosts = [] } = options
    const grant = (rules: readonly string[], name?: string): ByOrigin => ({
      loopback: new RulePermissions([...rules, ...anonymous, ...anonymousRemote], name),
      remote: new RulePermissions([...rules, ...anonymousRemote], name),
    })
    if (hosts.some((host) => typeof host !== 'string')) throw badAcl('"hosts" must be a list of host names')
    this.hosts = hosts.map((host) => host.toLowerCase())
    this.#anonymous = grant([])
    this.#isLoopbackOpen = options.openLoopback === true
    for (const [name, token] of Object.entries(tokens)) {
      checkOptions(token, { secret: 'string', secretSha256: 'string', rules: 'array' })
      if (token.rules === undefined) throw badAcl(`the token "${name}" needs "rules"`)
      const hash = secretHash(name, token)
      if (this.#tokens.has(hash)) throw badAcl(`the token "${name}" has the same secret as another token`)
      this.#tokens.set(hash, grant(token.rules, name))
    }
  }

  /** The SHA-256 hashes of the tokens' secrets, in hexadecimal. */
  get secretHashes(): Iterable<string> {
    return this.#tokens.keys()
  }

  /** Returns the name of the token that a request presents, if that token is valid. */
  tokenNameOf(request: Pick<ConsulRequest, 'query' | 'headers'>, access: OwnTokens): string | undefined {
    const token = tokenOf(request)
    if (token === '') return undefined
    const role = access.roleOf(token)
    return (role === undefined ? this.#tokens.get(sha256(token))?.remote : BY_ROLE[role])?.tokenName
  }

  /** @throws ConsulError 403 for an unknown token. */
  permissionsOf(request: Pick<ConsulRequest, 'query' | 'headers' | 'isLoopback'>, access: OwnTokens): Permissions {
    const token = tokenOf(request)
    const origin = request.isLoopback ? 'loopback' : 'remote'
    const isOpen = access.isHttpOpen || (request.isLoopback && this.#isLoopbackOpen)
    const open = access.isHttpOpen ? INSECURE : OPEN
    if (token === '') return isOpen ? open : this.#anonymous[origin]
    const role = access.roleOf(token)
    if (role !== undefined) return BY_ROLE[role]
    const permissions = this.#tokens.get(sha256(token))?.[origin]
    if (isOpen) return permissions === undefined ? open : OWNER
    if (permissions === undefined) throw new ConsulError(403, `ACL not found. ${TOKEN_ADVICE}`)
    return permissions
  }
}

/** Returns the token that a request presents, or `''`. */
export function tokenOf({ query, headers }: Pick<ConsulRequest, 'query' | 'headers'>): string {
  const { 'x-consul-token': header, authorization } = headers
  return String(query.get('token') || header || (/^Bearer +(\S+)$/i.exec(String(authorization))?.[1] ?? ''))
}

function secretHash(name: string, { secret, secretSha256 }: AclToken): string {
  if (secretSha256 === undefined && /^[!-~]{22,1024}$/.test(secret ?? '')) return sha256(secret ?? '')
  if (secret === undefined && /^[\da-f]{64}$/i.test(secretSha256 ?? '')) return (secretSha256 ?? '').toLowerCase()
  const fields = '"secret" (22 to 1024 ASCII characters without spaces) or "secretSha256" (64 hexadecimal digits)'
  throw badAcl(`the token "${name}" needs either ${fields}`)
}

/** Returns the hash of a secret, in the format of `secretSha256`. */
export function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}

function badAcl(message: string): HearsayError {
  return new HearsayError('ERR_BAD_OPTION', `acl: ${message}`)
}
