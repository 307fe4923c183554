/** How well an adversary identifies the senders of messages. */
export interface Precision {
  /**
   * The mean over all senders of 1/k, where k is the number of messages attributed to the sender, or of 0 if its own
   * message is not among them (Dandelion, SIGMETRICS 2017, section 2). Attributing every message to one node scores
   * low.
   */
  readonly precision: number
  /** The fraction of messages that are attributed to the correct sender. */
  readonly recall: number
}

/**
 * Computes the precision and recall of an adversary's guesses.
 *
 * @param origins - The sender of each message. Each sender sends one message.
 * @param guesses - The guessed sender of each message.
 */
export function precisionOf(origins: readonly number[], guesses: readonly (number | undefined)[]): Precision {
  const guessCounts = new Map<number, number>()
  for (const guess of guesses) if (guess !== undefined) guessCounts.set(guess, (guessCounts.get(guess) ?? 0) + 1)
  const correct = origins.filter((origin, message) => guesses[message] === origin)
  const precision = correct.reduce((sum, origin) => sum + 1 / (guessCounts.get(origin) as number), 0) / origins.length
  return { precision, recall: correct.length / origins.length }
}
