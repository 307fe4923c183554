/** An invalid option. The message names the location, the field and the allowed values. */
export class ExperimentOptionError extends Error {
  readonly code = 'ERR_BAD_OPTION'

  constructor(message: string) {
    super(message)
    this.name = 'ExperimentOptionError'
  }
}
