import type { ComponentType } from 'preact'
import { Overview } from './overview.tsx'
import { Members } from './screens/members.tsx'
import { Topology } from './screens/topology.tsx'
import { Spread } from './screens/spread.tsx'
import { Matrix } from './screens/matrix.tsx'
import { Services } from './screens/services.tsx'
import { Topics } from './screens/topics.tsx'
import { Stores } from './screens/stores.tsx'
import { Kv } from './screens/kv.tsx'
import { Maps } from './screens/maps.tsx'
import { Rings } from './screens/rings.tsx'
import { Storms } from './screens/storms.tsx'

/** A screen of the dashboard. It is shown at `#/PATH` and at every URL below that path. */
export interface Screen {
  readonly path: string
  readonly label: string
  readonly group: string
  readonly View: ComponentType
}

/** The screens, in the order of the navigation. */
export const SCREENS: readonly Screen[] = [
  { path: '', label: 'Overview', group: 'Cluster', View: Overview },
  { path: 'members', label: 'Members', group: 'Cluster', View: Members },
  { path: 'topology', label: 'Topology', group: 'Cluster', View: Topology },
  { path: 'spread', label: 'Spread', group: 'Cluster', View: Spread },
  { path: 'matrix', label: 'Matrix', group: 'Cluster', View: Matrix },
  { path: 'storms', label: 'Storms', group: 'Cluster', View: Storms },
  { path: 'services', label: 'Services', group: 'Data', View: Services },
  { path: 'topics', label: 'Topics', group: 'Data', View: Topics },
  { path: 'stores', label: 'Stores', group: 'Data', View: Stores },
  { path: 'kv', label: 'KV', group: 'Data', View: Kv },
  { path: 'maps', label: 'Maps', group: 'Data', View: Maps },
  { path: 'rings', label: 'Rings', group: 'Data', View: Rings },
]
