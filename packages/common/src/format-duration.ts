/** Formats a duration using its two largest units: "3 d 4 h", "4 h 5 min", "5 min 6 s", "0 s". */
export function formatDurationUnits(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000))
  const parts = [
    [Math.floor(seconds / 86_400), 'd'],
    [Math.floor(seconds / 3600) % 24, 'h'],
    [Math.floor(seconds / 60) % 60, 'min'],
    [seconds % 60, 's'],
  ] as const
  const first = parts.findIndex(([count]) => count > 0)
  return (first < 0 ? parts.slice(-1) : parts.slice(first, first + 2)).map((part) => part.join(' ')).join(' ')
}

/** Formats a short duration that was measured: "250 ms", "1.2 s", "20.0 s". */
export function formatMs(ms: number): string {
  return ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`
}
