import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { describe, expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { VERSION } from '../../packages/agent/src/version.ts'
import { unknownVariableWarnings } from '../../packages/common/src/settings/variables.ts'
import { blocksOf } from '../docs/blocks.ts'
import { inProject, PROJECT } from '../support/project.ts'
import { runProgram } from '../support/run-program.ts'
import { requirePeer } from '../support/skips.ts'
import { listChecks } from '../verify/suites.ts'
import { PACKAGE_FOLDERS, ScratchRepository } from './scratch-repository.ts'

const CONTRIBUTING = readFileSync(inProject('CONTRIBUTING.md'), 'utf8')

/** The parts of an upload that these tests read. */
interface Upload {
  readonly versions: Readonly<Record<string, { readonly readme: string }>>
}

/** The parts of a job or a step that these tests read. */
interface Job {
  readonly id?: string
  readonly if?: string
  readonly env?: object
  readonly with?: Readonly<Record<string, unknown>>
  readonly 'continue-on-error'?: unknown
  readonly needs?: unknown
  readonly strategy?: {
    readonly matrix: {
      readonly include?: readonly Readonly<Record<string, unknown>>[]
      readonly node?: unknown
      readonly check?: unknown
    }
  }
  readonly steps?: readonly Job[]
}

function jobsOf(workflow: string): Record<string, Job> {
  const text = readFileSync(inProject(`.github/workflows/${workflow}.yml`), 'utf8')
  return (parse(text) as { jobs: Record<string, Job> }).jobs
}

describe('the workflows', () => {
  it('pass actionlint', async (context) => {
    const files = readdirSync(inProject('.github/workflows')).map((name) => `.github/workflows/${name}`)
    const { code, stdout, stderr } = await runProgram(requirePeer('actionlint', context), files, { cwd: PROJECT })
    expect([code, stdout + stderr]).toEqual([0, ''])
  })
})

describe('the release workflow', () => {
  const release = jobsOf('release')
  const nightly = jobsOf('nightly')

  it('publishes only after the tests, and the checks that CONTRIBUTING.md lists', () => {
    expect(release['npm']?.needs).toEqual(['package', 'test', 'checks'])
    const documented = /^\* The checks .*/m.exec(CONTRIBUTING)?.[0].match(/(?<=`)[a-z-]+(?=`)/g)
    expect(release['checks']?.strategy?.matrix.check).toEqual(documented)
    expect(listChecks().map(({ name }) => name)).toEqual(expect.arrayContaining(documented ?? []))
  })

  it('only reports speed targets', () => {
    expect(release['checks']?.env).toEqual({ HEARSAY_TARGETS: 'report' })
  })

  it('sets no variable that a node warns about, because a warning fails some checks', () => {
    expect(unknownVariableWarnings([], { ...release['checks']?.env, ...nightly['checks']?.env })).toEqual([])
  })

  it('ignores no failure, except on an untried platform', () => {
    const jobs = [release, nightly, jobsOf('test')].flatMap((workflow) => Object.entries(workflow))
    const optional = jobs.filter(([, job]) => 'continue-on-error' in job)
    expect(optional.map(([name]) => name)).toEqual(['package', 'other-systems'])
    for (const [, job] of optional) {
      expect(job).toMatchObject({ 'continue-on-error': '${{ matrix.untried }}', strategy: { 'fail-fast': false } })
    }
    const platforms = optional.flatMap(([, job]) => job.strategy?.matrix.include ?? [])
    for (const { os, runner, untried } of platforms) {
      if (untried !== false) expect(os ?? runner).toMatch(/^macos-|^windows-|-arm$/)
    }
    const optionalSteps = jobs.flatMap(([, job]) => job.steps ?? []).filter((step) => 'continue-on-error' in step)
    expect(optionalSteps.map(({ id }) => id)).toEqual(['arm64'])
  })

  it('publishes without arm64 if that build has failed', () => {
    const step = (id: string): Job | undefined => release['image']?.steps?.find((one) => one.id === id)
    expect(step('arm64')?.if).toBe("needs.package.outputs.arm64 == 'passed'")
    expect(step('build')?.with?.['platforms']).toMatch(/steps\.arm64\.outcome == 'success' .* \|\| 'linux\/amd64'/)
    expect(release['announce']?.steps?.[0]?.with).toMatchObject({ pattern: 'release*' })
    expect(JSON.stringify(release['announce'])).not.toContain('arm')
  })
})

describe('the steps of the first release', () => {
  it('run as written in a fresh clone, up to the dry run of publishing', { timeout: 600_000 }, async () => {
    const clone = mkdtempSync(join(tmpdir(), 'hearsay-clone-'))
    onTestFinished(() => rmSync(clone, { recursive: true, force: true }))
    const shell = (script: string) =>
      runProgram('bash', ['-ec', script], {
        cwd: clone,
        env: { VERSION, REPOSITORY: 'acme/gossip' },
        timeoutMs: 550_000,
      })
    const steps = blocksOf('CONTRIBUTING.md', CONTRIBUTING).find(({ code }) => code.includes('--dry-run'))?.code
    const { code, stdout, stderr } = await shell(`
      git -C '${PROJECT}' ls-files -z --cached --others --exclude-standard | tar -C '${PROJECT}' --null --ignore-failed-read -cT - | tar -x
      git init --quiet; git config user.name test; git config user.email test@example.org
      git add --all; git commit --quiet --message start
      ${steps}`)
    expect(code, stderr).toBe(0)
    const names = ['hearsay', 'hearsay-agent', 'hearsay-extras', 'hearsay-lab']
    expect(stdout.match(/^\+ \S+/gm)?.sort()).toEqual(names.map((name) => `+ ${name}@${VERSION}`).sort())
    expect((await shell('git status --porcelain --ignored test/compatibility; git status --porcelain')).stdout).toBe('')
    expect((await shell('git tag "v$VERSION"; npm run fixtures')).stderr).toContain('must not change')
  })
})

describe('a release with the real npm and a local registry', () => {
  it('publishes in dependency order, resumes after a failure, and never mixes two builds', async () => {
    using repository = new ScratchRepository()
    const uploads = new Map<string, Upload>()
    let refused = 'hearsay-agent'
    const server = createServer((request, response) => {
      const name = request.url?.slice(1) ?? ''
      const respond = (status: number, body: object = {}): void =>
        void response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body))
      if (request.method === 'GET') return respond(uploads.has(name) ? 200 : 404, uploads.get(name))
      void json(request).then((upload) => {
        if (name === refused || uploads.has(name) || request.headers.authorization !== 'Bearer secret')
          return respond(403)
        uploads.set(name, upload as Upload)
        return respond(200)
      })
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void server.close())
    const env = {
      npm_config_registry: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
      npm_config_cache: join(repository.root, 'cache'),
      npm_config_noproxy: '127.0.0.1',
      NPM_TOKEN: 'secret',
    }

    expect((await repository.release(['pack', 'out'], env)).stderr).toContain('packages/hearsay is not built')
    for (const folder of PACKAGE_FOLDERS) {
      const manifest = repository.read(`${folder}/package.json`)
      expect(JSON.parse(manifest)).toMatchObject({ publishConfig: { access: 'public', provenance: true } })
      // Only a hosted workflow can sign a provenance statement.
      repository.write(`${folder}/package.json`, manifest.replace('"provenance": true', '"provenance": false'))
      repository.write(`${folder}/dist/index.js`, '')
    }
    expect(await repository.release(['pack', 'out'], env)).toMatchObject({ code: 0, stderr: '' })
    expect(repository.read('packages/lab/package.json')).not.toContain('git.example')

    expect((await repository.release(['publish', 'out'], env)).stderr).toContain('E403')
    expect([...uploads.keys()]).toEqual(['hearsay', 'hearsay-extras'])
    refused = ''
    expect(await repository.release(['publish', 'out'], env)).toMatchObject({ code: 0, stderr: '' })
    expect([...uploads.keys()]).toEqual(['hearsay', 'hearsay-extras', 'hearsay-agent', 'hearsay-lab'])
    const agent = uploads.get('hearsay-agent')?.versions[VERSION]
    expect(agent).toMatchObject({
      repository: { url: 'git+https://git.example/acme/gossip.git', directory: 'packages/agent' },
      homepage: 'https://git.example/acme/gossip#readme',
      bugs: { url: 'https://git.example/acme/gossip/issues' },
    })
    expect(agent?.readme).toContain(`](https://git.example/acme/gossip/blob/v${VERSION}/docs/reference/cli.md)`)
    expect(JSON.stringify([...uploads])).not.toContain('Not on npm yet')

    repository.write(`out/hearsay-${VERSION}.tgz`, 'another build')
    expect((await repository.release(['publish', 'out'], env)).stderr).toContain('published with other contents')
  })
})
