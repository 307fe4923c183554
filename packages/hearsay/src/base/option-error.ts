import { nearest } from './nearest.ts'
import { HearsayError } from './errors.ts'

/**
 * Thrown when a protocol option is invalid or unknown. The message gives the option, its value and the allowed values,
 * and `code` is `'ERR_BAD_OPTION'`.
 *
 * @example
 * if (error instanceof OptionError) console.error(`check ${error.owner}.${error.option}`)
 */
export class OptionError extends HearsayError {
  declare readonly code: 'ERR_BAD_OPTION'
  /** The component that the option belongs to, such as "swim", "accrual" or "PhiAccrual". */
  readonly owner: string
  /** The name of the option. */
  readonly option: string

  constructor(owner: string, option: string, value: unknown, expected: string, message?: string) {
    super('ERR_BAD_OPTION', message ?? `${owner}.${option} is ${describe(value)}, but must be ${expected}`)
    this.name = 'OptionError'
    this.owner = owner
    this.option = option
  }
}

/** Creates the error for an unknown option, suggesting the closest known name. */
export function unknownOption(owner: string, option: string, value: unknown, known: readonly string[]): OptionError {
  const advice = `did you mean "${nearest(option, known)}"? Valid names: ${known.join(', ')}`
  return new OptionError(owner, option, value, 'omitted', `unknown ${owner} option "${option}"; ${advice}`)
}

function describe(value: unknown): string {
  try {
    return String(value)
  } catch {
    return 'an object' // for example, one without a prototype
  }
}
