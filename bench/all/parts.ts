import type { Part } from './bench.ts'

/** The parts of `npm run bench -- all`. Each is loaded when it runs. */
export const PARTS: Readonly<Record<string, () => Promise<{ readonly part: Part }>>> = {
  map: () => import('../sharded-map/map-part.ts'),
  adapters: () => import('../sharded-map/adapters-part.ts'),
  express: () => import('../sharded-map/express-part.ts'),
  node: () => import('../node/node-part.ts'),
  rpc: () => import('../rpc/rpc-part.ts'),
  'agent-kv': () => import('../agent/kv-part.ts'),
  'agent-catalog': () => import('../agent/catalog-part.ts'),
  'agent-process': () => import('../agent/process-part.ts'),
  store: async () => ({ part: (await import('../store/store-parts.ts')).store }),
  'durable-store': async () => ({ part: (await import('../store/store-parts.ts')).durableStore }),
  'stored-map': async () => ({ part: (await import('../store/store-parts.ts')).storedMap }),
  topics: () => import('../topics/topics-part.ts'),
  crdt: () => import('../crdt/crdt-part.ts'),
}
