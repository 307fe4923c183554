import { type HostPort, parseAddress } from '../address.ts'
import { MdnsSeedSource } from './mdns-seed-source.ts'
import { ProgramSeedSource } from './program-seed-source.ts'
import type { Seed, SeedSource } from './seed-source.ts'
import { SeedFile } from './seed-file.ts'
import { SrvRecords } from './srv-records.ts'

/** Seed source factories, by prefix. */
const SOURCES: Readonly<Record<string, (rest: string, defaultPort: number) => SeedSource>> = {
  srv: (rest) => new SrvRecords(rest),
  file: (rest, defaultPort) => new SeedFile(rest, defaultPort),
  mdns: (rest) => new MdnsSeedSource(rest),
  exec: (rest, defaultPort) => new ProgramSeedSource(rest, defaultPort),
}

/**
 * Parses a seed: an address, `srv:NAME`, `mdns:NAME`, `file:PATH` or `exec:COMMAND`. A prefix followed only by a port,
 * such as `file:7946`, is a host name.
 * @throws {HearsayError} `ERR_BAD_ADDRESS` for an invalid address; `ERR_BAD_OPTION` for an invalid command.
 */
export function parseSeed(text: string, defaultPort: number): Seed {
  const [, kind = '', rest = ''] = /^(\w+):(?!\d+$)(.+)$/s.exec(text) ?? []
  return Object.hasOwn(SOURCES, kind) && SOURCES[kind] !== undefined
    ? SOURCES[kind](rest, defaultPort)
    : parseAddress(text, defaultPort)
}

/** Returns whether the seed is a plain address rather than a seed source. */
export function isHost(seed: Seed): seed is HostPort {
  return !('find' in seed)
}
