import type { Part } from './bench.ts'

/** The parts of `npm run bench -- all`. Each is loaded when it runs. */
export const PARTS: Readonly<Record<string, () => Promise<{ readonly part: Part }>>> = {
  map: () => import('../sharded-map/map-part.ts'),
}
