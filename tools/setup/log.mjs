/** Logs a set-up step to stderr, because stdout belongs to the command. */
export function log(text) {
  process.stderr.write(`hearsay: ${text}\n`)
}
