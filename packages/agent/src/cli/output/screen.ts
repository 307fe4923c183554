import { createLogUpdate } from 'log-update'
import { type TerminalSize, terminalSize } from './terminal-size.ts'

/**
 * Creates a terminal region that can be redrawn in place.
 *
 * If the terminal does not report its size, a default size is set, because `log-update` draws nothing without a size.
 */
export function createScreen(
  terminal: NodeJS.WritableStream & Partial<TerminalSize>,
): ReturnType<typeof createLogUpdate> {
  return createLogUpdate(Object.assign(terminal, terminalSize(terminal)))
}
