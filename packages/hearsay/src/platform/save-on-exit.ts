import { closeSync, fsyncSync, openSync, renameSync, writeFileSync } from 'node:fs'
import { errorMessage } from 'hearsay-common'
import { PRIVATE_FILE_MODE } from 'hearsay-common/io'
import type { Host } from '../host/host.ts'

type Produce = Parameters<NonNullable<Host['saveOnExit']>>[0]

const producers = new Set<Produce>()

/** Implements `Host.saveOnExit`. */
export function saveOnExit(produce: Produce): () => void {
  if (producers.size === 0) process.on('exit', saveAll)
  producers.add(produce)
  return () => void (producers.delete(produce) && producers.size === 0 && process.off('exit', saveAll))
}

function saveAll(): void {
  for (const produce of producers) {
    try {
      for (const { path, pieces } of produce()) {
        const file = openSync(`${path}.tmp`, 'wx', PRIVATE_FILE_MODE)
        for (const piece of pieces) writeFileSync(file, piece)
        fsyncSync(file)
        closeSync(file)
        renameSync(`${path}.tmp`, path)
      }
    } catch (error) {
      process.stderr.write(`hearsay: a map could not be saved at the exit: ${errorMessage(error)}\n`)
      process.exitCode ||= 1
    }
  }
}
