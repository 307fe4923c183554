import { once } from 'node:events'
import { createRequire } from 'node:module'
import { Worker } from 'node:worker_threads'
import { MAX_FILE_NESTING, NESTED_TOO_DEEPLY } from 'hearsay-common'
import { ConfigError } from 'hearsay-common/settings'
import type { ConfigNode } from '../config-node.ts'

/** Lower than the limit of other formats, because this parser needs several seconds for so much. */
const MAX_KIB = 256
const TIMEOUT_MS = 60_000

/** The parser drops an assignment without a value at the end of a file. Another line turns that into an error. */
const LAST_KEY = 'hearsay_end_of_file'

const THREAD = `
const { parentPort, workerData } = require('node:worker_threads')
const { parse } = require(workerData)
parentPort.on('message', (text) => parentPort.postMessage(parse(text)))`

/**
 * Parses HCL 1 with the parser that Consul uses. The parser has its own thread, because it changes globals, and would
 * stall a running agent during a reload.
 */
export class HclReader implements AsyncDisposable {
  #worker: Worker | undefined

  /** Parses one file at a time. Every block becomes a list of maps. @throws {ConfigError} */
  async read(text: string, path: string): Promise<ConfigNode> {
    if (Buffer.byteLength(text) > MAX_KIB * 1024)
      throw new ConfigError(path, `exceeds the size limit of ${MAX_KIB} KiB for HCL: split it into several files`)
    const workerData = createRequire(import.meta.url).resolve('js-hcl-parser')
    // The parser's time grows with the square of the nesting, so the stack must overflow early.
    const resourceLimits = { stackSizeMb: 0.5 }
    this.#worker ??= new Worker(THREAD, { eval: true, workerData, execArgv: [], env: {}, resourceLimits })
    this.#worker.postMessage(`${text}\n${LAST_KEY} = 0`, [])
    const [output] = (await once(this.#worker, 'message', { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(
      ({ name, message }: Error) => {
        if (name === 'AbortError') throw new ConfigError(path, `was not parsed within ${TIMEOUT_MS / 1000} s`)
        if (name === 'RangeError') throw new ConfigError(path, NESTED_TOO_DEEPLY)
        throw new ConfigError(path, `invalid HCL: ${withoutContents(message)}`)
      },
    )) as [string]
    if (!output.startsWith('{')) throw syntaxError(output, path, text.trimEnd().split('\n').length)
    const { [LAST_KEY]: _last, ...entries } = JSON.parse(output) as Record<string, unknown>
    return toNode(entries, path, 0)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#worker?.terminate()
  }
}

function toNode(value: unknown, origin: string, depth: number): ConfigNode {
  if (depth > MAX_FILE_NESTING) throw new ConfigError(origin, NESTED_TOO_DEEPLY)
  if (typeof value !== 'object' || value === null) return { value: value as ConfigNode['value'], origin }
  if (Array.isArray(value)) return { value: value.map((item) => toNode(item, origin, depth + 1)), origin }
  return { value: new Map(Object.entries(value).map(([key, item]) => [key, toNode(item, origin, depth + 1)])), origin }
}

function syntaxError(output: string, path: string, lastLine: number): ConfigError {
  const [, line, problem = ''] = /^(?:unable to \w+ JSON: )?(?:At (\d+):\d+: )?(.*)/s.exec(output) ?? []
  const origin = line === undefined ? path : `${path}:${Math.min(Number(line), lastLine)}`
  if (Number(line) > lastLine)
    return new ConfigError(origin, 'invalid HCL: the file ends in the middle of a value or block')
  const advice = problem.startsWith('Unknown token') ? 'expected a value; a string needs double quotes' : undefined
  return new ConfigError(origin, `invalid HCL: ${advice ?? withoutContents(problem)}`)
}

/** Removes the quotations from the parser's message, because they could hold a secret. */
function withoutContents(message: string): string {
  return message.replace(/ ?(?:".*"|(?<=key )'.*?'(?= expected))/s, '').replaceAll('  ', ' ')
}
