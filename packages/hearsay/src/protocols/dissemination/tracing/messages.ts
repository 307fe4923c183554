import type { PeerId } from '../../../core/env.ts'
import type { Message } from '../../../core/message.ts'
import type { TRACE_TAGS } from '../../../core/tags.ts'

/** How has a post come to you? */
export interface TraceQuestion extends Message {
  readonly tag: typeof TRACE_TAGS.question
  /** The answer repeats it. */
  readonly number: number
  readonly origin: number
  readonly sequence: number
}

/** So it has. */
export interface TraceAnswer extends Message {
  readonly tag: typeof TRACE_TAGS.answer
  readonly number: number
  /** Left out if the post is not known: it has not come, or is forgotten. */
  readonly arrival?: ToldArrival | undefined
}

/** An arrival as another node can understand it: how long ago, for no two clocks agree. */
export interface ToldArrival {
  readonly agoUs: number
  readonly from: PeerId
  readonly duplicates: number
  /** Left out if it was repaired. */
  readonly hops?: number | undefined
}

/** Everything that tracers say to one another. */
export type TraceMessage = TraceQuestion | TraceAnswer
