import { errorMessage, escapeForTerminal } from 'hearsay-common'
import { readTextInput } from 'hearsay-common/node'
import { ConfigError } from 'hearsay-common/settings'
import { findDefinitions } from '../../config/documents.ts'
import { readFiles } from '../../config/read-files.ts'
import { readCheck, readService, toRequestBody } from '../../services/consul-format.ts'
import { toCheck, toService, uniqueIds } from '../../services/definitions.ts'
import { CliError, EXIT } from '../exit-codes.ts'

/** A valid service or check. */
export interface Registration {
  readonly kind: 'service' | 'check'
  readonly id: string
  /** The body of the request that registers it. */
  readonly body: object
}

/** Reads and validates all definitions in files and directories. Returns the services first. @throws {CliError} */
export async function readRegistrations(paths: readonly string[]): Promise<Registration[]> {
  try {
    const all: Registration[] = []
    for (const path of paths) all.push(...(await readPath(path)))
    const { service = [], check = [] } = Object.groupBy(all, ({ kind }) => kind)
    uniqueIds(service, 'services')
    uniqueIds(check, 'checks')
    return [...service, ...check]
  } catch (cause) {
    throw new CliError(EXIT.usage, escapeForTerminal(errorMessage(cause)), { cause })
  }
}

async function readPath(path: string): Promise<Registration[]> {
  const readText = (file: string): Promise<string> => readTextInput(file, 'configuration')
  const skip = (name: string, origin: string): void =>
    warn(`${origin}: "${name}" is skipped: it is not a service or check`)
  const files = await readFiles(path, { readText, defaultExtension: '.json', warn })
  const found = files.flatMap((file) => findDefinitions(file, 'services', skip))
  if (found.length === 0) throw new ConfigError(path, 'defines no service or check')
  return found.map(({ key, document: { json, origin }, isBare }) => {
    const args = [JSON.parse(json), isBare ? 'body' : 'file', (text: string) => warn(`${origin}: ${text}`)] as const
    try {
      if (key === 'checks') {
        const check = readCheck(...args)
        return { kind: 'check', id: toCheck(check).id, body: toRequestBody(check) }
      }
      const service = readService(...args)
      return { kind: 'service', id: toService(service).service.id, body: toRequestBody(service) }
    } catch (error) {
      throw new ConfigError(origin, errorMessage(error).replace('Request decode failed: ', ''))
    }
  })
}

function warn(message: string): void {
  process.stderr.write(`hearsay: ${escapeForTerminal(message)}\n`)
}
