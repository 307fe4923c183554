/**
 * Decides how long a node keeps spreading one rumor. The node creates an `Interest` when the rumor arrives, and
 * consults it once per cycle.
 */
export abstract class Interest {
  /** The stopping rule's state for this rumor, which is sent to peers. It is 0 if the rule has no state. */
  get counter(): number {
    return 0
  }

  /** Records the counter that a peer sent with this rumor. Called before this node starts spreading the rumor. */
  onReceived(_counter: number): void {}

  /** Records that the rumor was sent to a peer in this cycle, and whether the peer needed it. */
  onContact(_isNeeded: boolean): void {}

  /** Records a contacted peer's counter for this rumor. The counter is 0 if the peer is not spreading the rumor. */
  onPeerState(_counter: number): void {}

  /** Ends a cycle in which the rumor was spread. Returns whether to keep spreading it. */
  abstract shouldContinue(): boolean
}

/** Decides when a node stops spreading a rumor. */
export interface StoppingRule {
  /** Whether a receiver must report to the sender which rumors were new. */
  readonly needsFeedback: boolean
  /** Whether two peers must still exchange a rumor's counters when both peers already know the rumor. */
  readonly needsStates: boolean
  begin(): Interest
}
