import type { TimerId } from '../../../core/env.ts'
import { NO_ROW, type Row } from './members.ts'

/** Whom a ping was sent to. A row may be given to another member meanwhile; the name tells. */
export interface Pinged {
  readonly sequence: number
  readonly row: Row
  readonly node: string
}

/**
 * A node's probe. It has one at a time, and uses one object for all: a new one each period would have the collector
 * visit every node of a large simulation, which takes a twentieth of its time.
 */
export class Probe implements Pinged {
  isRunning = false
  sequence = 0
  /** Of the second ping, over a link, to a peer whom datagrams do not reach. */
  linkSequence: number | undefined
  row: Row = NO_ROW
  node = ''
  /** As of the start: an answer that is missing says nothing about a life that began later. */
  incarnation = 0
  startedAt = 0
  /** How long it waits for an answer: until the tick that is nearest. */
  lastsMs = 0
  /** What is tried next, if no answer comes. */
  timer: TimerId = 0
  /** Whether helpers have been asked. */
  indirect = false
  helpers = 0
  expectedNacks = 0
  nacks = 0
  /** Whether a stream ping was sent. */
  streamTried = false
  /** Whether the target answered over a stream. */
  streamAnswered = false
  /** Whether the target's host said that nobody listens there. */
  refused = false

  /** Nothing is left of the one before. */
  begin(sequence: number, row: Row, node: string, incarnation: number, startedAt: number, lastsMs: number): void {
    this.isRunning = true
    this.sequence = sequence
    this.linkSequence = undefined
    this.row = row
    this.node = node
    this.incarnation = incarnation
    this.startedAt = startedAt
    this.lastsMs = lastsMs
    this.timer = 0
    this.indirect = this.streamTried = this.streamAnswered = this.refused = false
    this.helpers = this.expectedNacks = this.nacks = 0
  }
}
