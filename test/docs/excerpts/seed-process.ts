// A seed that reports to its parent when it listens, and then the address of each member that joins.
import { hearsay } from './library.ts'

const seed = await hearsay.createNode(JSON.parse(process.argv[2] as string))
seed.on('join', ({ self, address }) => self || process.send?.(address))
process.send?.('listening')
