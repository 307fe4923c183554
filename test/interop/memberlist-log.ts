const SUSPECTED = /memberlist: (?:Suspect (\S+) has failed|Marking (\S+) as failed)/

/** Matches the log line of a push/pull with a member that has just been killed. */
export const PUSH_PULL_REFUSED: RegExp = /memberlist: Push\/Pull with \S+ failed: dial tcp .* connection refused/

/** Returns the member that a memberlist log line suspects or marks failed after a suspicion. */
export function suspectedIn(line: string): string | undefined {
  const suspected = SUSPECTED.exec(line)
  return suspected?.[1] ?? suspected?.[2]
}
