/** Blocks a process: while the gate is closed, the process neither sends nor receives. */
export interface Gate {
  close(): void
  /** Releases everything that was held back. */
  open(): void
}
