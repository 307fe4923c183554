import { once } from 'node:events'
import { mkdirSync, mkdtempDisposableSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { DiffPair } from '../../interop/consul/diff-pair.ts'
import type { DiffRequest } from '../../interop/consul/diff-request.ts'
import { DIRECTORIES, type Directory } from '../../interop/consul/directories.ts'
import { randomRequests } from '../../interop/consul/random-requests.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import { inProject } from '../../support/project.ts'
import type { Check, Report } from '../check.ts'

const SIZES = { small: { seeds: 1, writes: 40 }, full: { seeds: 8, writes: 150 } } as const

/**
 * `HEARSAY_ONLY=kv` runs one file of `test/interop/consul/requests`, `HEARSAY_ONLY=seed-3` one random sequence, and
 * `HEARSAY_ONLY=directories` the configuration directories.
 */
export const check: Check = {
  name: 'consul-diff',
  title: 'real Consul and hearsay give the same HTTP and DNS answers, except for the documented differences',
  async run(size, report, signal) {
    const program = findPeer('consul')
    if (program === undefined) return report.skip(missingPeer('consul'))
    const fixed = await fixedRequests()
    const { seeds, writes } = SIZES[size]
    const random = Array.from({ length: seeds }, (_, i) => [`seed-${i + 1}`, randomRequests(i + 1, writes)] as const)
    const only = process.env['HEARSAY_ONLY']
    for (const [name, requests] of [...fixed, ...random]) {
      signal.throwIfAborted()
      if (only === undefined || only === name) await compareAll(program, name, requests, report)
    }
    if (only === undefined || only === 'directories')
      for (const [name, files] of Object.entries(DIRECTORIES)) {
        signal.throwIfAborted()
        await compareDirectory(program, `directory ${name}`, files, report)
      }
    report.figure('configuration files', Object.values(DIRECTORIES).flatMap(Object.keys).length)
    const all = fixed.flatMap(([, requests]) => requests)
    const http = all.filter((request) => 'path' in request).length
    report.figure('HTTP requests', http)
    report.figure('DNS queries', all.length - http)
    report.figure('of these, with a documented difference', all.filter(({ differs }) => differs !== undefined).length)
    report.figure('requests in random sequences', random.flatMap(([, requests]) => requests).length)
    if (only === undefined) report.expect(http >= 150 && all.length - http >= 40, 'there are too few requests')
  },
}

function fixedRequests(): Promise<(readonly [name: string, requests: readonly DiffRequest[]])[]> {
  const folder = new URL('../../interop/consul/requests/', import.meta.url)
  const files = readdirSync(folder).filter((file) => /\.[jt]s$/.test(file))
  return Promise.all(
    files.map(async (file) => {
      const { requests } = (await import(new URL(file, folder).href)) as { requests: readonly DiffRequest[] }
      return [file.slice(0, -3), requests] as const
    }),
  )
}

/** Starts both agents with the same configuration directory, and compares what they have registered. */
async function compareDirectory(program: string, name: string, files: Directory, report: Report): Promise<void> {
  await using target = createServer((_, response) => response.end()).listen(0, '127.0.0.1')
  await once(target, 'listening')
  using folder = mkdtempDisposableSync(join(tmpdir(), 'hearsay-consul-d-'))
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder.path, file)), { recursive: true })
    writeFileSync(
      join(folder.path, file),
      text.replaceAll('TARGET', `127.0.0.1:${(target.address() as AddressInfo).port}`),
    )
  }
  // The status of a check that probes depends on when it first runs.
  const probes = Object.values(files).some((text) => text.includes('TARGET'))
  const fields = [
    'CheckID',
    'Name',
    'Notes',
    'ServiceID',
    'ServiceName',
    'ServiceTags',
    ...(probes ? [] : ['Status', 'Output']),
  ]
  // Consul leaves the type empty for a check that a file defines outside a service.
  const types = [1, 2, 3].map((n) => `service:web:${n}.Type`)
  const requests = [
    { path: '/v1/agent/services' },
    { path: '/v1/agent/checks', only: [...fields.map((field) => `*.${field}`), ...types] },
    { path: '/v1/agent/self', only: ['Meta.rack', 'Meta.zone', 'Meta.role'] },
  ]
  await compareAll(program, name, requests, report, folder.path)
}

async function compareAll(
  program: string,
  name: string,
  all: readonly DiffRequest[],
  report: Report,
  directory?: string,
): Promise<void> {
  report.progress(`${name}: ${all.length} requests`)
  const reference = readFileSync(inProject('docs/consul-and-serf.md'), 'utf8')
  const documented = /^## Differences from Consul\n[^]*?(?=^## |$(?![^]))/m.exec(reference)?.[0] ?? ''
  await using pair = await DiffPair.start(program, directory)
  for (const [i, request] of all.entries()) {
    const found = await pair.compare(request)
    const what = 'path' in request ? `${request.method ?? 'GET'} ${request.path}` : `${request.name} ${request.type}`
    const step = `${name} #${i}, ${what.slice(0, 160)}`
    const { differs } = request
    if (differs === undefined) report.expect(found.length === 0, `${step}\n    ${found.slice(0, 6).join('\n    ')}`)
    else {
      report.expect(found.length > 0, `${step} is marked as different, but the answers are equal`)
      report.expect(documented.includes(differs), `${step}: "${differs}" is not among the documented differences`)
    }
  }
}
