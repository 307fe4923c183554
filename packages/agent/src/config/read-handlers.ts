import { HearsayError } from '../../../hearsay/src/node/errors.ts'
import { commandWords } from '../../../hearsay/src/node/programs/command-words.ts'
import { checkHandler, HANDLER_DEFAULTS, type HandlerOptions, parseHandler } from '../handlers/handler-options.ts'
import { ConfigError } from './config-error.ts'
import { readLike } from './read-like.ts'
import type { Entry, Sourced } from './values.ts'

/** The programs that are to be run for events. @throws ConfigError */
export function readHandlers(given: Sourced | undefined): HandlerOptions[] | undefined {
  if (given === undefined) return undefined
  return (given.value as readonly Entry[]).map((entry) => {
    try {
      const options = typeof entry === 'string' ? parseHandler(entry) : readEntry(entry, given.where)
      checkHandler(options)
      return options
    } catch (error) {
      throw error instanceof HearsayError ? new ConfigError(given.where, error.message) : error
    }
  })
}

function readEntry({ run = '', ...others }: Exclude<Entry, string>, where: string): HandlerOptions {
  const value = Object.fromEntries(Object.entries(others).map(([key, texts]) => [key, String(texts)])) // on: [a, b]
  const settings = readLike({ value, where }, { run: '', ...HANDLER_DEFAULTS })
  return { ...settings, run: typeof run === 'string' ? commandWords(run) : run }
}
