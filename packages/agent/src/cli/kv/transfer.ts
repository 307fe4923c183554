import { fchmodSync, fstatSync } from 'node:fs'
import { Command } from 'commander'
import { formatValue, parseJson, plural } from 'hearsay-common'
import { DEFAULT_MAX_BODY_BYTES } from '../../consul/route.ts'
import { keyProblem } from '../../kv/entry.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { kvPath } from './kv-client.ts'
import { readSnapshot } from './snapshot.ts'

/** Returns the commands `hearsay kv export` and `hearsay kv import`. They use the same format as `consul kv export`. */
export function transferCommands(): Command[] {
  const exporting = new Command('export')
    .description('print keys as JSON, in the format of "consul kv export"')
    .argument('[PREFIX]', 'export only keys with this prefix', '')
    .action(exportKeys)
  const importing = new Command('import')
    .description('check an export, and then write its keys one by one; other keys are left alone')
    .argument('[DATA]', 'the export: FILE, @FILE, "-" for standard input, or the JSON itself')
    .action(importKeys)
  return [
    examples(addClientOptions(exporting), ['hearsay kv export app/ > app.json']),
    examples(addClientOptions(importing), ['hearsay kv import app.json', 'consul kv export | hearsay kv import -']),
  ]
}

async function exportKeys(prefix: string, options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  protectOutputFile()
  let previous: string | undefined
  for (const { Key, Flags, Value } of await readSnapshot(client, prefix)) {
    output.line(previous === undefined ? '[' : `${previous},`)
    previous = `\t{\n\t\t"key": ${JSON.stringify(Key)},\n\t\t"flags": ${Flags},\n\t\t"value": "${Value ?? ''}"\n\t}`
  }
  output.line(previous === undefined ? '[]' : `${previous}\n]`)
}

/** Values are often secrets, and a shell creates the file of `> kv.json` readable by all users. */
function protectOutputFile(): void {
  try {
    const stats = fstatSync(1)
    if (stats.isFile() && stats.size === 0 && (stats.mode & 0o004) !== 0) fchmodSync(1, 0o600)
  } catch (error) {
    process.stderr.write(`warning: other users may be able to read the export: ${(error as Error).message}\n`)
  }
}

async function importKeys(data: string | undefined, options: ClientOptions): Promise<void> {
  if (data === undefined && process.stdin.isTTY)
    throw new CliError(EXIT.usage, 'name the file to import, or pipe it to standard input')
  const { client, output } = createContext(options)
  const items = await readExport(data ?? '-').catch((cause: unknown) => {
    throw new CliError(EXIT.usage, `nothing was imported: ${(cause as Error).message}`, { cause })
  })
  for (const [done, { key, flags, body }] of items.entries())
    await client.consul(kvPath(key), { method: 'PUT', query: { flags }, body }).catch((cause: unknown) => {
      const exitCode = done === 0 && cause instanceof CliError ? cause.exitCode : EXIT.partial
      throw new CliError(
        exitCode,
        `imported ${done} of ${items.length} keys, then "${key}": ${(cause as Error).message}`,
      )
    })
  if (output.mode === 'json') output.json({ imported: items.length })
  else output.line(`imported ${plural(items.length, 'key')}`)
}

interface Item {
  readonly key: string
  readonly flags: string
  readonly body: Buffer
}

/** Reads and checks a whole export, so that a mistake in it cannot leave an import half done. */
async function readExport(data: string): Promise<Item[]> {
  const isJson = /^\s*\[\s*[{\]]/.test(data)
  const { readTextInput } = await import('hearsay-common/node')
  const json = isJson ? data : await readTextInput(data.replace(/^@/, ''), 'export')
  // Flags have 64 bits, which a number cannot hold.
  const items = parseJson(json, (_key, value, { source = '' }) => (/^\d{1,20}$/.test(source) ? BigInt(source) : value))
  if (!Array.isArray(items)) throw new Error('the export is not a JSON array')
  return items.map((item: unknown, index) => {
    try {
      return readItem(item)
    } catch (cause) {
      throw new Error(`item ${index}: ${(cause as Error).message}`, { cause })
    }
  })
}

/** As in Consul, the names of fields can have any case, so the response of `/v1/kv` is an export too. */
function readItem(item: unknown): Item {
  const fields = Object.fromEntries(Object.entries(item ?? {}).map(([name, field]) => [name.toLowerCase(), field]))
  const { key, flags = 0n, value, ...others }: Readonly<Record<string, unknown>> = fields
  if (typeof key !== 'string' || key === '') throw new Error('it needs a "key"')
  const refuse = (problem: string): Error => new Error(`key ${formatValue(key)}: ${problem}`)
  const problem = keyProblem(key)
  if (problem !== undefined) throw refuse(problem)
  if (typeof flags !== 'bigint' || BigInt.asUintN(64, flags) !== flags)
    throw refuse('"flags" must be a whole number that fits in 64 bits')
  const [other] = Object.keys(others)
  if (value === undefined && other !== undefined) throw refuse(`it has ${formatValue(other)}, but no "value"`)
  const body = Buffer.from(typeof value === 'string' ? value : '', 'base64')
  if (body.toString('base64') !== (value ?? '')) throw refuse('"value" must be in base64')
  if (body.length > DEFAULT_MAX_BODY_BYTES)
    throw refuse(`the value is ${body.length} bytes, but the limit is ${DEFAULT_MAX_BODY_BYTES}`)
  return { key, flags: String(flags), body }
}
