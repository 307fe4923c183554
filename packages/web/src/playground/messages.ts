import type { Command, Frame, Run } from 'hearsay-lab/internal'

/** A task for the simulation worker. `look` only requests a frame. Every other task calls a method of `Playground`. */
export type Task =
  | { readonly kind: 'start'; readonly run: Run }
  | { readonly kind: 'advance'; readonly toMs: number; readonly budgetMs: number }
  | { readonly kind: 'seek'; readonly toMs: number }
  | { readonly kind: 'act'; readonly command: Command }
  | { readonly kind: 'step' | 'look' }

/** The optional contents of a frame. */
export interface Viewpoint {
  readonly observer: number | undefined
  readonly hasMatrix: boolean
}

/** A message to the worker. `cancel` aborts the current seek, and has no reply of its own. */
export type Request = (Task & Viewpoint) | { readonly kind: 'cancel' }

/** The reply that ends a task. */
export interface Result {
  readonly kind: 'result'
  readonly frame: Frame
  /** A matrix of the status that each node sees for every other node, stored row by row. Present only if requested. */
  readonly matrix: Uint8Array | undefined
  /** The updated run. Present only if an action has changed the run. */
  readonly run?: Run
  /** The reason why an action was rejected. */
  readonly rejection?: string
}

/** A message from the worker. */
export type Reply =
  | Result
  | { readonly kind: 'progress'; readonly done: number }
  | { readonly kind: 'error'; readonly message: string }
