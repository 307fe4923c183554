import { createReadStream } from 'node:fs'
import { CliError, EXIT } from './exit-codes.ts'

/** As much as an agent reads of a message, which is more than it sends on: base64 makes 98,304 characters of it. */
const MAX_MESSAGE_BYTES = 73_728
/** No store takes larger values. */
const MAX_VALUE_BYTES = 0x400000

/**
 * What a command is to send: its argument, or standard input where that is "-".
 * @throws CliError for more than an agent would read; what is within that it refuses with its own limit
 */
export async function readPayload(argument = ''): Promise<Buffer> {
  return argument === '-' ? readInput(MAX_MESSAGE_BYTES, 'message') : Buffer.from(argument)
}

/**
 * What a command is to store: its argument, standard input where that is "-", or the file that is named after "@".
 * @throws CliError for more than any store takes, and for a file that cannot be read
 */
export async function readValue(argument: string): Promise<Buffer> {
  if (argument === '-') return readInput(MAX_VALUE_BYTES, 'value')
  if (!argument.startsWith('@')) return Buffer.from(argument)
  const path = argument.slice(1)
  try {
    return await readAll(createReadStream(path), MAX_VALUE_BYTES, path, 'value')
  } catch (error) {
    if (error instanceof CliError) throw error
    throw new CliError(EXIT.usage, `${path} cannot be read: ${(error as Error).message}`, { cause: error })
  }
}

function readInput(most: number, what: string): Promise<Buffer> {
  return readAll(process.stdin, most, 'standard input', what)
}

async function readAll(stream: AsyncIterable<unknown>, most: number, where: string, what: string): Promise<Buffer> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of stream) {
    chunks.push(chunk as Buffer)
    size += (chunk as Buffer).length
    if (size > most) throw new CliError(EXIT.failed, `${where} holds more than ${most} bytes: no ${what} is so large`)
  }
  return Buffer.concat(chunks)
}
