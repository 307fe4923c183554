/**
 * A node's interest in one rumor. Created when the rumor arrives and consulted once per cycle. The node stops spreading
 * the rumor when it loses interest.
 */
export abstract class Interest {
  /** The state sent to peers, or 0 if the rule has none. */
  get counter(): number {
    return 0
  }

  /** Records the state of a peer that sent the rumor, before this node starts spreading it. */
  onReceived(_counter: number): void {}

  /** Records that the rumor was sent to a peer in this cycle, and whether the peer needed it. */
  onContact(_isNeeded: boolean): void {}

  /** Records the state of a peer contacted in this cycle, or 0 if the peer is not spreading the rumor. */
  onPeerState(_counter: number): void {}

  /** Ends a cycle in which the rumor was spread. Returns whether to keep spreading it. */
  abstract shouldContinue(): boolean
}

/** Decides when nodes lose interest in rumors. */
export interface StoppingRule {
  /** Whether receivers must report if a rumor was new to them. */
  readonly needsFeedback: boolean
  /** Whether peers must exchange their states even if they have no new rumors for each other. */
  readonly needsStates: boolean
  begin(): Interest
}
