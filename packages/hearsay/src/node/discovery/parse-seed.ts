import { type HostPort, parseAddress } from '../address.ts'
import { MulticastNeighbours } from './multicast-neighbours.ts'
import { ProgramSource } from './program-source.ts'
import type { Seed, SeedSource } from './seed-source.ts'
import { SeedFile } from './seed-file.ts'
import { SrvRecords } from './srv-records.ts'

/** By what stands before the colon. */
const SOURCES: Readonly<Record<string, (rest: string, defaultPort: number) => SeedSource>> = {
  srv: (rest) => new SrvRecords(rest),
  file: (rest, defaultPort) => new SeedFile(rest, defaultPort),
  mdns: (rest) => new MulticastNeighbours(rest),
  exec: (rest, defaultPort) => new ProgramSource(rest, defaultPort),
}

/**
 * Parses an address, or `srv:NAME`, `mdns:NAME`, `file:PATH`, `exec:COMMAND`. A host may be called "file" too: then a port follows.
 * @throws HearsayError ERR_BAD_ADDRESS; ERR_BAD_OPTION for a command that cannot be
 */
export function parseSeed(text: string, defaultPort: number): Seed {
  const [, kind = '', rest = ''] = /^(\w+):(?!\d+$)(.+)$/s.exec(text) ?? []
  return Object.hasOwn(SOURCES, kind) && SOURCES[kind] !== undefined
    ? SOURCES[kind](rest, defaultPort)
    : parseAddress(text, defaultPort)
}

/** Whether nobody must be asked first where it is. */
export function isHost(seed: Seed): seed is HostPort {
  return !('find' in seed)
}
