import type { ChildProcess } from 'node:child_process'
import { onExit } from './on-exit.ts'

const running = new Set<ChildProcess>()
/**
 * Handlers are installed only once there is a child, because a SIGTERM listener keeps the signal from stopping a busy
 * process.
 */
let isParent = false

function killAll(): void {
  for (const child of running) child.kill('SIGKILL')
}

/** Ensures that a child does not outlive this process. Returns the child. */
export function tracked<C extends ChildProcess>(child: C): C {
  if (child.pid === undefined) return child // it failed to start
  if (!isParent) onExit(killAll)
  isParent = true
  running.add(child)
  child.once('exit', () => running.delete(child))
  return child
}
