import { isDeepStrictEqual } from 'node:util'
import { errorMessage, parseSecret } from 'hearsay-common'
import { ConfigError, readConfiguredFile, type SettingsMap, settingValue } from 'hearsay-common/settings'
import { Acl, type AclOptions, type AclToken } from '../consul/acl.ts'

/**
 * Parses and validates the `acl` and `aclOpenLoopback` settings. If several configuration files define tokens, all of
 * the tokens are used. @throws {ConfigError}
 */
export function readAcl(settings: SettingsMap): AclOptions | undefined {
  const documents = (settings.get('acl')?.value ?? []) as readonly { readonly json: string; readonly origin: string }[]
  let acl: AclOptions | undefined
  for (const { json, origin } of documents) {
    try {
      const { tokens = {}, ...others } = parseObject(json)
      const read = Object.entries(tokens).map(([name, token]) => [name, readToken(name, token)] as const)
      acl = { ...acl, ...others, tokens: { ...acl?.tokens, ...Object.fromEntries(read) } }
      void new Acl(acl)
    } catch (error) {
      throw new ConfigError(origin, errorMessage(error))
    }
  }
  const openLoopback = settingValue<boolean>(settings, 'aclOpenLoopback')
  return openLoopback === undefined ? acl : { ...acl, openLoopback }
}

/**
 * Returns the settings for a reload, in which a mistake in `acl` holds up no restriction. An invalid list keeps its value
 * in `running`, and a token without a usable secret is left out. The problems are added to `errors`.
 */
export function withValidAcl(settings: SettingsMap, running: SettingsMap, errors: unknown[]): SettingsMap {
  try {
    readAcl(settings)
    return settings
  } catch (error) {
    errors.push(error)
  }
  const toSetting = (acl: object) => ({ value: [{ json: JSON.stringify(acl), origin: 'acl' }], origin: 'acl' })
  const compile = (acl: object) => orUndefined(() => new Acl(readAcl(new Map([['acl', toSetting(acl)]]))))
  const old = merge(running)
  const { tokens = {}, ...others } = orUndefined(() => merge(settings)) ?? withoutRemovedTokens(old, settings)
  const valid: Record<string, unknown> = {}
  for (const [key, value] of Object.entries(others)) {
    const chosen = compile({ [key]: value }) ? value : old[key as keyof AclOptions]
    if (chosen !== undefined) valid[key] = chosen
  }
  const bySecret = new Map<string, [string, unknown]>()
  for (const [name, wanted] of Object.entries(tokens)) {
    const token = compile({ tokens: { wanted } }) ? wanted : { ...wanted, rules: old.tokens?.[name]?.rules }
    const [hash] = compile({ tokens: { token } })?.secretHashes ?? []
    if (hash === undefined || bySecret.has(hash)) errors.push(new ConfigError('acl', `the token "${name}" is disabled`))
    else bySecret.set(hash, [name, token])
  }
  valid['tokens'] = Object.fromEntries(bySecret.values())
  const acl = isDeepStrictEqual(valid, old) ? running.get('acl') : toSetting(valid)
  const rest = new Map([...settings].filter(([key]) => key !== 'acl'))
  return acl === undefined ? rest : rest.set('acl', acl)
}

/** Merges the `acl` documents. Throws for an unknown key, because a setting that is in use would seem to be removed. */
function merge(settings: SettingsMap): AclOptions {
  let acl: AclOptions = { tokens: {} }
  for (const { json } of (settings.get('acl')?.value ?? []) as readonly { readonly json: string }[]) {
    const next = parseObject(json)
    const { tokens, anonymous: _anonymous, anonymousRemote: _remote, hosts: _hosts, ...others } = next
    void new Acl(others)
    acl = { ...acl, ...next, tokens: { ...acl.tokens, ...tokens } }
  }
  return acl
}

/** A misspelled key hides which tokens are meant, but a token that is named nowhere has been removed. */
function withoutRemovedTokens(acl: AclOptions, settings: SettingsMap): AclOptions {
  const documents = (settings.get('acl')?.value ?? []) as readonly { readonly json: string }[]
  const isNamed = ([name]: [string, unknown]): boolean =>
    documents.some(({ json }) => json.includes(`${JSON.stringify(name)}:`))
  return { ...acl, tokens: Object.fromEntries(Object.entries(acl.tokens ?? {}).filter(isNamed)) }
}

function orUndefined<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}

function parseObject(json: string): AclOptions {
  try {
    if (json.trimStart().startsWith('{')) return JSON.parse(json) as AclOptions
  } catch {
    // Reported below, without the parser's message, which could quote a secret.
  }
  throw new Error('acl must be a map, as in {"anonymous": ["service::read"]}')
}

/**
 * Reads a token definition, which must have `secretFile` or `secretSha256`. An inline secret is rejected, so that the
 * configuration is safe to print.
 */
function readToken(name: string, token: (AclToken & { readonly secretFile?: string }) | null): AclToken {
  const { secretFile, ...others } = token ?? { rules: [] }
  if (others.secret !== undefined || (secretFile === undefined) === (others.secretSha256 === undefined))
    throw new Error(`acl: the token "${name}" needs either "secretFile" or "secretSha256"`)
  if (secretFile === undefined) return others
  if (typeof secretFile !== 'string') throw new Error(`acl: "secretFile" of the token "${name}" must be a path`)
  return { ...others, secret: parseSecret(readConfiguredFile(secretFile, 'secret')) }
}
