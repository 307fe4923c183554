import { createReadStream } from 'node:fs'
import { CliError, EXIT } from './exit-codes.ts'

/** The largest event or query payload that fits in an HTTP request to the agent. */
const MAX_MESSAGE_BYTES = 73_728
/** The largest message on a topic. */
const MAX_TOPIC_MESSAGE_BYTES = 0x1000000
/** No store accepts a larger value than this, whatever its configuration. */
const MAX_VALUE_BYTES = 0x400000

/**
 * Returns the payload of an event or query. If `argument` is "-", the payload is read from standard input. Otherwise,
 * `argument` is the payload. As in Serf, "@" has no special meaning.
 * @throws {CliError} If standard input is too large for an HTTP request. The agent may enforce a lower limit.
 */
export async function readPayload(argument = ''): Promise<Buffer> {
  return argument === '-' ? readInput(MAX_MESSAGE_BYTES, 'message') : Buffer.from(argument)
}

/**
 * Reads the value to store from a command-line argument. "-" reads standard input, and "@path" reads a file. Any other
 * argument is the value itself.
 * @throws {CliError} If the value is too large for any store, or the file cannot be read.
 */
export function readValue(argument: string): Promise<Buffer> {
  return readArgument(argument, MAX_VALUE_BYTES, 'value')
}

/** Returns a topic message: the argument itself, standard input for "-", or a file's contents for "@path". */
export function readTopicMessage(argument = ''): Promise<Buffer> {
  return readArgument(argument, MAX_TOPIC_MESSAGE_BYTES, 'message')
}

/**
 * Converts JSON from the command line to the codec that the application uses. Bytes that the codec reads stay as they are.
 * @param subject - The store or topic, for the error message.
 * @throws {CliError} If the application could not decode the value.
 */
export async function encodeFor(subject: string, codec: string | null | undefined, value: Buffer): Promise<Uint8Array> {
  if (codec !== 'json' && codec !== 'structured') return value
  const { encodeText, isStructured } = await import('../encode-text.ts')
  try {
    return encodeText(codec, value)
  } catch (cause) {
    if (codec === 'structured' && isStructured(value)) return value // such as the output of "hearsay store get"
    throw new CliError(EXIT.usage, `${subject}: ${(cause as Error).message}`, { cause })
  }
}

async function readArgument(argument: string, maxBytes: number, kind: string): Promise<Buffer> {
  if (argument === '-') return readInput(maxBytes, kind)
  if (!argument.startsWith('@')) return Buffer.from(argument)
  const path = argument.slice(1)
  try {
    return await readAll(createReadStream(path), maxBytes, path, kind)
  } catch (error) {
    if (error instanceof CliError) throw error
    throw new CliError(EXIT.usage, `${path} cannot be read: ${(error as Error).message}`, { cause: error })
  }
}

function readInput(maxBytes: number, kind: string): Promise<Buffer> {
  return readAll(process.stdin, maxBytes, 'standard input', kind)
}

async function readAll(
  stream: AsyncIterable<unknown>,
  maxBytes: number,
  source: string,
  kind: string,
): Promise<Buffer> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of stream) {
    chunks.push(chunk as Buffer)
    size += (chunk as Buffer).length
    if (size > maxBytes)
      throw new CliError(EXIT.failed, `${source} exceeds the maximum ${kind} size of ${maxBytes} bytes`)
  }
  return Buffer.concat(chunks)
}
