// Helpers for promises, signals and files, which also run in a browser and in virtual time.
export * from './async-context.ts'
export * from './bounded-stream.ts'
export * from './file-chunks.ts'
export * from './file-system.ts'
export * from './fork-signal.ts'
export * from './safely.ts'
export * from './socket-budget.ts'
export * from './waiters.ts'
