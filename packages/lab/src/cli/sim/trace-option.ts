import { extname } from 'node:path'
import { InvalidArgumentError } from 'commander'

/** Validates the name of a trace file. @throws InvalidArgumentError for an unknown extension */
export function traceFile(file: string): string {
  if (['.json', '.jsonl'].includes(extname(file))) return file
  throw new InvalidArgumentError('It must end in .json (for Perfetto) or .jsonl (for JSON Lines).')
}
