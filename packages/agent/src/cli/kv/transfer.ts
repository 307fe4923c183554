import { fchmodSync, fstatSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { text } from 'node:stream/consumers'
import { Command } from 'commander'
import { errorMessage, plural } from 'hearsay-common'
import { keyProblem } from '../../kv/entry.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { kvPath } from './kv-client.ts'
import { parseWithBigints } from './lossless-json.ts'
import { readSnapshot } from './snapshot.ts'

/** Returns the commands `hearsay kv export` and `hearsay kv import`. They use the same format as `consul kv export`. */
export function transferCommands(): Command[] {
  const exporting = new Command('export')
    .description('print keys as JSON, in the format of "consul kv export"')
    .argument('[PREFIX]', 'export only keys with this prefix', '')
    .action(exportKeys)
  const importing = new Command('import')
    .description('write the keys of an export, one by one; other keys are left alone')
    .argument('<FILE>', 'the export; "-" reads standard input')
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
    process.stderr.write(`warning: other users may be able to read the export: ${errorMessage(error)}\n`)
  }
}

async function importKeys(file: string, options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const items = await readExport(file).catch((cause: unknown) => {
    throw new CliError(EXIT.usage, `nothing was imported from ${file}: ${errorMessage(cause)}`, { cause })
  })
  for (const [done, { key, flags, body }] of items.entries())
    await client.consul(kvPath(key), { method: 'PUT', query: { flags }, body }).catch((cause: unknown) => {
      const exitCode = done === 0 && cause instanceof CliError ? cause.exitCode : EXIT.partial
      throw new CliError(exitCode, `imported ${done} of ${items.length} keys, then "${key}": ${errorMessage(cause)}`)
    })
  if (output.mode === 'json') output.json({ imported: items.length })
  else output.line(`imported ${plural(items.length, 'key')}`)
}

async function readExport(file: string): Promise<{ key: string; flags: string; body: Buffer }[]> {
  const json = await (file === '-' ? text(process.stdin) : readFile(file.replace(/^@/, ''), 'utf8'))
  const items = parseWithBigints(json)
  if (!Array.isArray(items)) throw new Error('it is not a JSON array')
  return items.map((item: Readonly<Record<string, unknown>> | null, index) => {
    const { key, flags = 0n, value = '' } = item ?? {}
    const body = Buffer.from(String(value), 'base64')
    const hasFlags = typeof flags === 'bigint' && BigInt.asUintN(64, flags) === flags
    if (typeof key !== 'string' || key === '' || !hasFlags || body.toString('base64') !== value)
      throw new Error(`item ${index} needs a "key", a "value" in base64, and "flags" that fit in 64 bits`)
    const problem = keyProblem(key)
    if (problem !== undefined) throw new Error(`item ${index}: ${problem}`)
    return { key, flags: String(flags), body }
  })
}
