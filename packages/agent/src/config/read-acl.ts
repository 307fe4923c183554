import { errorMessage } from 'hearsay-common'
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
  return { ...others, secret: readConfiguredFile(secretFile).trim() }
}
