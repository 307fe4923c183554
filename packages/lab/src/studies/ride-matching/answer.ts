import { counted, type Measured } from '../measured.ts'

/** Answers the study's question. `hasCompared` says whether the run also simulated the two designs with fixed cells. */
export function answer({ value, percent }: Measured, partitionSeconds: number, hasCompared: boolean): string[] {
  const wrong = value('wrong-results')
  const twice = value('double-assignments')
  const verdict =
    wrong + twice === 0
      ? `Yes, while the servers are connected: all ${value('searches')} searches were correct, and no driver was assigned to two rides at once.`
      : `No: even while the servers were connected, ${wrong} of ${value('searches')} searches were wrong, and ${counted(twice, 'driver was', 'drivers were')} assigned to two rides at once.`
  const doubles = value('partition-double-assignments')
  const cause = doubles === 0 ? '' : ' The halves cannot reach each other, so both hand out the same drivers.'
  const recovery =
    value('healing-timeouts') === 0
      ? `After the network was restored, the servers agreed again on the owner of each cell within ${value('healing-s').toFixed(1)} s.`
      : 'After the network was restored, the servers did not agree again on the owner of each cell.'
  const mean = (design: string): number => value(`${design}-busiest-per-s`) / value(`${design}-imbalance`)
  const load = (design: string): string =>
    `the busiest server handled ${value(`${design}-busiest-per-s`).toFixed()} requests per second, ${value(`${design}-imbalance`).toFixed(1)} times the mean of ${mean(design).toFixed()}`
  const comparison = (): string[] => [
    `We also ran a third design, which searches like ours but never splits or moves a cell. There, ${load('fixed')}.`,
    `With the baseline, ${load('sketch')}.${mean('sketch') < Math.min(mean('fixed'), mean('adaptive')) ? ' Its mean is the lowest because a search asks only one cell.' : ''} ${percent('sketch-wrong-share', 0)} of its searches for a driver were wrong.`,
  ]
  return [
    `${verdict} Meanwhile, ${counted(value('split-cells'), 'cell was', 'cells were')} split, ${counted(value('moved-cells'), 'was', 'were')} moved, and two servers were replaced.`,
    `A partition of ${partitionSeconds} s caused ${counted(doubles, 'double assignment')} in ${counted(value('partition-rides'), 'ride')}.${cause} ${recovery}`,
    `Splitting and moving cells is meant to even out the load. With our design, ${load('adaptive')}.`,
    ...(hasCompared ? comparison() : []),
  ]
}
