import type { ChildProcess } from 'node:child_process'
import { atEnd } from './at-end.ts'

const running = new Set<ChildProcess>()
/** Only a parent listens for its end: a process that listens for SIGTERM while it computes cannot be ended by it. */
let isParent = false

function killAll(): void {
  for (const child of running) child.kill('SIGKILL')
}

/** Sees to it that a child does not outlive this process. @returns the child */
export function tracked<C extends ChildProcess>(child: C): C {
  if (child.pid === undefined) return child // it could not be started
  if (!isParent) atEnd(killAll)
  isParent = true
  running.add(child)
  child.once('exit', () => running.delete(child))
  return child
}
