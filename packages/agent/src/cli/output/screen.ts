import { createLogUpdate } from 'log-update'
import { type TerminalSize, terminalSize } from './terminal-size.ts'

/**
 * The lines of a terminal that are drawn over again and again.
 *
 * A terminal that tells no size is given the usual one, since the library draws nothing on 0 rows. When its window
 * changes Node writes the true size over it.
 */
export function createScreen(
  terminal: NodeJS.WritableStream & Partial<TerminalSize>,
): ReturnType<typeof createLogUpdate> {
  return createLogUpdate(Object.assign(terminal, terminalSize(terminal)))
}
