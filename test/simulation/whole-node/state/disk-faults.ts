import type { Process } from '../history.ts'
import { SECOND } from '../plan.ts'

/** How long a node may take to notice that its disk works again. */
const RETRY_MS = 5 * SECOND

/** Returns whether the disk of a process was full or failing in a time span. */
export function hadDiskFault({ diskFaults }: Process, from: number, to: number): boolean {
  return diskFaults.some((fault) => fault.from <= to && fault.to + RETRY_MS >= from)
}

/** Returns whether an error or warning is about a disk. */
export function isDiskError(error: unknown): boolean {
  return ['ERR_DISK_FULL', 'ERR_FILE'].includes((error as { code?: string }).code ?? '')
}
