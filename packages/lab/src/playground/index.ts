// `hearsay-lab/internal`: the simulation behind the playground page. It also runs in a browser. Not a public API.
export { nodeName } from '../layers/membership.ts'
export { checkRun } from './check-run.ts'
export { describeAction, nounOf } from './describe-action.ts'
export * from './frame.ts'
export { decodeRun, encodeRun, runFragment } from './link.ts'
export { Playground, type SeekOptions } from './playground.ts'
export { type ProtocolInfo, PROTOCOLS, type Setting } from './protocols.ts'
export * from './run.ts'
