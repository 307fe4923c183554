import { relay } from 'hearsay-extras'
import { hasProofOfWork, parseTransaction, verifyBlock } from './block.ts'

/** Options for {@link bitcoinRelay}. */
export interface BitcoinRelayOptions {
  /** The current difficulty, as encoded in a header. */
  readonly bits: number
  /** Returns the value of an unspent coin in satoshis, or `undefined` if there is no such coin. */
  readonly coinValue: (outpoint: Uint8Array) => number | undefined
  /** The maximum number of low-fee transactions that this node accepts per second. */
  readonly lowFeeRate: number
  /** The mean delay of transaction announcements. Bitcoin Core uses 2000. */
  readonly trickleMs: number
  readonly clock: { readonly now: number }
}

/** A fee below this many satoshis per byte counts as low. */
const LOW_FEE = 2

/**
 * Returns a plugin that verifies and relays transactions and compact blocks. It rate-limits low-fee transactions, so
 * that spam cannot crowd out other transactions.
 *
 * @example
 * import { bitcoinRelay } from './app.ts'
 * async function startPeer(options: Parameters<typeof bitcoinRelay>[0], mempool: Uint8Array[]) {
 *   const peer = await createNode({ plugins: [bitcoinRelay(options)] })
 *   for (const transaction of mempool) peer.relay.preload(transaction)
 *   peer.relay.on('batch', ({ items }) => console.log(`a block of ${items.length} transactions`))
 * }
 */
export function bitcoinRelay(options: BitcoinRelayOptions): ReturnType<typeof relay> {
  const { bits, coinValue, lowFeeRate, trickleMs, clock } = options
  /** The time at which the token bucket for low-fee transactions will be full again. */
  let fullAt = 0

  function acceptTransaction(bytes: Uint8Array): boolean {
    const { outpoints, outputs } = parseTransaction(bytes)
    const spent = outpoints.reduce((sum, outpoint) => sum + (coinValue(outpoint) ?? Number.NEGATIVE_INFINITY), 0)
    const fee = outputs.reduce((rest, { satoshis }) => rest - satoshis, spent)
    if (fee >= LOW_FEE * bytes.length) return true
    if (fee < 0 || fullAt >= clock.now + 1000) return false
    fullAt = Math.max(fullAt, clock.now) + 1000 / lowFeeRate
    return true
  }

  return relay({
    trickleMs,
    validate: (bytes) => succeeds(() => acceptTransaction(bytes)),
    validateBatch: (header) => hasProofOfWork(header, bits),
    validateBatchItems: (header, transactions) => succeeds(() => verifyBlock({ header, transactions })),
    batch: { requestTimeoutMs: 30_000 }, // a peer may be uploading a megabyte to each of its neighbors
  })
}

/**
 * Returns false if `check` returns false or throws. The error is swallowed so that a peer's malformed input causes no
 * warning.
 */
function succeeds(check: () => unknown): boolean {
  try {
    return check() !== false
  } catch {
    return false
  }
}
