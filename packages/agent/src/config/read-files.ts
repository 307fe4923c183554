import { readdirSync, statSync } from 'node:fs'
import { extname, join } from 'node:path'
import { errorMessage } from 'hearsay-common'
import { ConfigError } from 'hearsay-common/settings'
import type { ConfigNode } from './config-node.ts'
import { CONFIG_FILE_NAME } from './file-name.ts'
import { HclReader } from './formats/hcl.ts'
import { readJson } from './formats/json.ts'

/** How {@link readFiles} reads. */
export interface ReadOptions {
  readonly readText: (path: string) => string | Promise<string>
  /** The format of a file whose extension names none, such as a pipe. */
  readonly defaultExtension: '.yaml' | '.json'
  readonly warn: (message: string) => void
}

const MAX_DIRECTORY_MIB = 16
/** A name that was probably meant to be read, unlike that of a backup or a key. */
const NEAR_MISS = /\.(?:ya?ml|json|hcl)(?:[c5]|\.txt|\s+)$/i

/** Parses a file, or the configuration files of a directory in name order. Leaves out empty files. @throws {ConfigError} */
export async function readFiles(
  path: string,
  { readText, defaultExtension, warn }: ReadOptions,
): Promise<ConfigNode[]> {
  await using hcl = new HclReader()
  const nodes: ConfigNode[] = []
  for (const file of await naming(path, () => listFiles(path, warn))) {
    // The parsers do not end a line at a lone carriage return, so a comment would hide the rest of the file.
    const text = (await naming(file, () => readText(file))).replaceAll(/\r(?!\n)/g, '\n')
    const extension = CONFIG_FILE_NAME.test(file) ? extname(file).toLowerCase() : defaultExtension
    if (extension === '.hcl') nodes.push(await hcl.read(text, file))
    else if (extension === '.json') nodes.push(readJson(text, (line) => `${file}:${line}`))
    else nodes.push((await import('./formats/yaml.ts')).readYaml(text, file))
  }
  return nodes.filter(({ value }) => value !== null)
}

function listFiles(path: string, warn: ReadOptions['warn']): string[] {
  if (!statSync(path, { throwIfNoEntry: false })?.isDirectory()) return [path]
  const files: string[] = []
  let bytes = 0
  for (const name of readdirSync(path).sort()) {
    const file = join(path, name)
    if (name.startsWith('.')) continue
    if (NEAR_MISS.test(name)) warn(`${file} is skipped: its name must end in .yaml, .yml, .json or .hcl`)
    const stats = CONFIG_FILE_NAME.test(name) ? statSync(file) : undefined
    if (stats === undefined || stats.isDirectory()) continue
    files.push(file)
    bytes += stats.size
  }
  if (bytes > MAX_DIRECTORY_MIB << 20) throw new Error(`its files exceed the size limit of ${MAX_DIRECTORY_MIB} MiB`)
  return files
}

async function naming<T>(path: string, read: () => T | Promise<T>): Promise<T> {
  try {
    return await read()
  } catch (error) {
    const message = errorMessage(error)
    throw new ConfigError(
      path,
      message.startsWith(`${path} `) ? message.slice(path.length + 1) : `cannot be read: ${message}`,
    )
  }
}
