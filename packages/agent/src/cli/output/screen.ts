import { createLogUpdate } from 'log-update'
import { type TerminalSize, terminalSize } from './terminal-size.ts'

/**
 * Creates a terminal region that can be redrawn in place.
 *
 * Sets a default size on a terminal that reports none. Otherwise, `log-update` would draw nothing.
 */
export function createScreen(
  terminal: NodeJS.WritableStream & Partial<TerminalSize>,
): ReturnType<typeof createLogUpdate> {
  return createLogUpdate(Object.assign(terminal, terminalSize(terminal)))
}
