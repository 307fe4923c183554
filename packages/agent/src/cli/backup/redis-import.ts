import type { SecureContext } from 'node:tls'
import {
  type ImportSettings,
  MapImport,
  REDIS_FORMATS,
  type RedisFormatName,
  type RedisLayout,
} from 'hearsay/unstable/admin'
import { errorMessage, escapeForTerminal, plural } from 'hearsay-common'
import { createTlsContext, readAuthorities, readCredentials } from 'hearsay-common/node'
import { CliError, EXIT } from '../exit-codes.ts'
import { ProgressBar } from '../output/progress.ts'
import { rethrowFileError } from '../store/file-errors.ts'
import { untilInterrupted } from '../until-interrupted.ts'
import { explainSkipped, printLine, reportImport } from './import-report.ts'
import { ImportTarget } from './import-target.ts'
import { type CopyPlan, RedisCopier } from './redis-copier.ts'
import { RedisEndpoint } from './redis-endpoint.ts'
import { followRedis } from './redis-follow.ts'
import { RedisPattern } from './redis-pattern.ts'
import { RedisSource } from './redis-source.ts'
import type { RestoreFlags } from './upload.ts'

/** The flags of `hearsay map import`. */
export interface ImportFlags extends RestoreFlags, Omit<ImportSettings, 'force'> {
  readonly from: string
  readonly as: RedisFormatName
  readonly match?: string
  readonly follow?: boolean
  readonly keepOthers?: boolean
  readonly redisCa?: string
  readonly redisCert?: string
  readonly redisKey?: string
}

/** Runs `hearsay map import`. */
export async function importFromRedis(map: string, flags: ImportFlags): Promise<void> {
  await untilInterrupted(async (signal) => {
    const plan = await planImport(map, flags)
    using copier = new RedisCopier(plan)
    await copyFirst(copier, flags, signal)
    const { imported, deleted, skipped } = copier.totals
    if (imported + deleted + skipped + copier.refused.size === 0) throw noMatch(plan, flags)
    if (flags.follow === true) {
      explainSkipped(copier.totals, flags)
      if (!copier.isTracking)
        printLine('Redis does not allow CLIENT TRACKING, so each change makes this command read all keys')
      printLine(`imported ${plural(imported, 'key')}; following Redis until you press Ctrl-C`)
      await followRedis(copier, signal)
    }
    reportImport(copier.totals, copier.refused.size, flags)
  }).catch(rethrowFileError)
}

/** Works out from the flags which keys to copy, and what they become. @throws {CliError} */
export async function planImport(map: string, flags: ImportFlags): Promise<CopyPlan> {
  const endpoint = new RedisEndpoint(flags.from, tlsOf(flags))
  const layout = await findLayout(endpoint, flags)
  const mapImport = new MapImport(layout, endpoint.id)
  return {
    endpoint,
    pattern: flags.match === undefined ? RedisPattern.ofPrefix(layout.prefix) : new RedisPattern(flags.match),
    mapImport,
    target: new ImportTarget(map, mapImport, flags),
    follows: flags.follow === true,
    keepsOthers: flags.keepOthers === true,
  }
}

async function copyFirst(
  copier: RedisCopier,
  { overwrite, force, dryRun }: ImportFlags,
  signal: AbortSignal,
): Promise<void> {
  using bar = dryRun === true ? undefined : new ProgressBar() // it would be drawn over the list of changes
  await copier.copyAll({ overwrite, force, signal, bar })
}

/** Returns the first of the library's layouts for which Redis has a key. */
async function findLayout(endpoint: RedisEndpoint, flags: ImportFlags): Promise<RedisLayout> {
  const layouts = layoutsOf(flags)
  if (layouts.every(({ prefix }) => prefix === layouts[0].prefix)) return layouts[0]
  using source = await RedisSource.open(endpoint)
  for (const layout of layouts) if (await source.has(RedisPattern.ofPrefix(layout.prefix).text)) return layout
  return layouts[0]
}

function layoutsOf(flags: ImportFlags): readonly [RedisLayout, ...RedisLayout[]] {
  if (flags.keyvSetup !== undefined && !isKeyv(flags))
    throw new CliError(EXIT.usage, '--keyv-setup needs --as keyv or keyv-cache')
  try {
    return REDIS_FORMATS[flags.as](flags)
  } catch (cause) {
    throw new CliError(EXIT.usage, errorMessage(cause), { cause })
  }
}

function isKeyv(flags: ImportFlags): boolean {
  return flags.as === 'keyv' || flags.as === 'keyv-cache'
}

function tlsOf({
  redisCa: ca,
  redisCert: cert,
  redisKey: key,
}: ImportFlags): { secureContext: SecureContext } | undefined {
  if ((cert === undefined) !== (key === undefined))
    throw new CliError(EXIT.usage, 'pass both --redis-cert and --redis-key')
  if (ca === undefined && cert === undefined) return undefined
  const own = cert === undefined || key === undefined ? {} : readCredentials({ cert, key })
  return { secureContext: createTlsContext({ ...own, ca: ca === undefined ? undefined : readAuthorities(ca) }) }
}

function noMatch({ endpoint, pattern }: CopyPlan, flags: ImportFlags): CliError {
  const problem = `no key of Redis on ${endpoint.address} matches "${escapeForTerminal(pattern.text)}"`
  const mayLackNamespace = isKeyv(flags) && flags.fromPrefix === undefined && flags.keyvSetup === undefined
  const forKeyv = mayLackNamespace ? '; for Keyv 6 or createKeyv() without a namespace, pass --keyv-setup' : ''
  return new CliError(EXIT.notFound, `${problem}: check --from-prefix, and the database in the URL${forKeyv}`)
}
