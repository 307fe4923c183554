import { FAILURES } from './failures.ts'
import { FOUNDATIONS } from './foundations.ts'
import { INDIA } from './india.ts'
import { INDUSTRY } from './industry.ts'
import { PRODUCTION } from './production.ts'
import type { Stop } from './stop.ts'

/** The five parts of the tour. */
export const PARTS: readonly { readonly title: string; readonly stops: readonly Stop[] }[] = [
  { title: 'Foundations', stops: FOUNDATIONS },
  { title: 'Industry case studies', stops: INDUSTRY },
  { title: 'Indian case studies', stops: INDIA },
  { title: 'Production patterns', stops: PRODUCTION },
  { title: 'Failures', stops: FAILURES },
]

/** All stops, in order. */
export const STOPS: readonly Stop[] = PARTS.flatMap(({ stops }) => stops)
