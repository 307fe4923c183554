/** Prints the bytes that each operation of the check `operation-counts` allocates, as JSON. */
import { measureAllocations } from './simulation/operation-counts.ts'

process.stdout.write(JSON.stringify(await measureAllocations()))
