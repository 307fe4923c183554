/**
 * Thrown when a publish or subscribe is rejected. The code is always `ERR_TOO_LARGE`: the data or the topic name
 * exceeds the limit named in the message.
 */
export class PubSubError extends Error {
  readonly code = 'ERR_TOO_LARGE'

  constructor(message: string) {
    super(message)
    this.name = 'PubSubError'
  }
}
