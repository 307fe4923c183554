import { shorten } from '../../views/format.ts'
import { Banner } from '../../views/parts.tsx'
import { cluster } from '../api.ts'

/** Warns that some members did not answer a survey. */
export function Silent({ names }: { readonly names: readonly string[] }) {
  if (names.length === 0) return null
  return (
    <Banner tone="warn" title="These figures are incomplete.">
      No answer came from {shorten(names.join(', '), 200)}.
    </Banner>
  )
}

/** Returns the polling interval for routes that query every member. Larger clusters get a longer interval. */
export function surveyMs(): number {
  return 2000 * Math.ceil((cluster.value?.members.length ?? 1) / 50)
}
