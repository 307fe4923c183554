import type { Measured } from '../measured.ts'

/** Answers the study's question. `liars` is the share of the viewers that lie in the runs with lies. */
export function answer({ value, percent }: Measured, liars: number): string[] {
  const stalls = (name: string): string => percent(`${name}-rebuffering-percent`, 2)
  const kbps = (name: string): number => Math.round(value(`${name}-bitrate-kbps`))
  const gain = value('rebuffering-saved-points')
  const rivalPercent = value('gossip-rebuffering-percent') + gain
  const verdict = gain > Math.max(0.1, rivalPercent / 5) ? 'Yes' : 'No, not noticeably'
  const isRaisedByLies = kbps('gossip-high-lies') > kbps('gossip')
  return [
    `${verdict}: viewers that gossip stall ${stalls('gossip')} of the time, and viewers that decide alone stall ${Number(rivalPercent.toFixed(2))}% at the same bitrate of ${kbps('gossip')} kbit/s.`,
    `We compare at the same bitrate because a lower bitrate prevents stalls by itself. The figure for deciding alone is therefore interpolated between runs with more and less cautious viewers. The plot shows the least cautious of those runs, in which viewers play ${kbps('alone-90')} kbit/s and stall ${stalls('alone-90')} of the time. Even viewers that always play the lowest quality stall ${stalls('lowest')} of the time.`,
    `With the baseline, viewers play ${kbps('sketch')} kbit/s, and stall ${stalls('sketch')} of the time.`,
    `If ${(100 * liars).toFixed()}% of the viewers report far too high a throughput, the honest viewers stall ${stalls('sketch-high-lies')} of the time with the baseline, and ${stalls('gossip-high-lies')} with gossip.${isRaisedByLies ? ` The lies raise the bitrate with gossip to ${kbps('gossip-high-lies')} kbit/s, because viewers step down less often. A viewer still never plays a higher quality than it would choose alone.` : ''}`,
  ]
}
