/**
 * How long an outage is waited out, in milliseconds. Most are shorter. Only what has chosen availability goes on without
 * the silent members afterward. Whatever needs a quorum starts to fail instead of waiting.
 */
export const OUTAGE_MS = 30_000
