/** The outcomes that the check tolerates, with the name under which it counts each use. README.md gives the reasons. */
export const EXCUSES = {
  destroyed: 'every copy was destroyed',
  stopped: 'the last copy was stopped during a fault',
  givenUp: 'the last copy was on a machine that may be given up',
  bypassed: 'the last copy was away while others served',
  missingQuorum: 'the missing voters may have served',
  unreported: 'no member was left to report a loss',
  regrown: 'a side has regrown behind a partition',
  founded: 'new machines have founded a cluster behind a partition',
  notOutnumbered: 'the replacements do not outnumber the listed dead',
  scaledDown: 'the site was scaled down during its outage',
} as const

/** One of {@link EXCUSES}. */
export type Excuse = (typeof EXCUSES)[keyof typeof EXCUSES]
