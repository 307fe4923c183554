import { MdnsSeedSource } from './mdns-seed-source.ts'
import { ProgramSeedSource } from './program-seed-source.ts'
import type { SeedSource } from '../../host/seed-source.ts'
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
 * Parses `srv:NAME`, `mdns:NAME`, `file:PATH` or `exec:COMMAND`, and returns `undefined` for any other seed. A prefix
 * followed only by a port, such as `file:7946`, is a host name.
 * @throws {HearsayError} `ERR_BAD_OPTION` for an invalid command.
 */
export function parseSeedSource(text: string, defaultPort: number): SeedSource | undefined {
  const [, kind = '', rest = ''] = /^(\w+):(?!\d+$)(.+)$/s.exec(text) ?? []
  return Object.hasOwn(SOURCES, kind) ? SOURCES[kind]?.(rest, defaultPort) : undefined
}
