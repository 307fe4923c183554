import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { inProject } from '../support/project.ts'
import { type ProgramResult, runProgram } from '../support/run-program.ts'

/** The folders of the published packages. */
export const PACKAGE_FOLDERS: readonly string[] = [
  'packages/hearsay',
  'packages/extras',
  'packages/agent',
  'packages/lab',
]

/** The files that contain the version. */
export const VERSIONED_FILES: readonly string[] = [
  ...PACKAGE_FOLDERS.map((folder) => `${folder}/package.json`),
  'package.json',
  'package-lock.json',
  'packages/hearsay/src/node/version.ts',
  'packages/agent/src/version.ts',
  'packages/agent/openapi.json',
]

/** A temporary copy of the files that `tools/release.mjs` reads. */
export class ScratchRepository implements Disposable {
  readonly root: string = mkdtempSync(join(tmpdir(), 'hearsay-release-'))

  constructor() {
    for (const file of [...VERSIONED_FILES, ...PACKAGE_FOLDERS.map((folder) => `${folder}/README.md`)])
      this.write(file, readFileSync(inProject(file), 'utf8'))
  }

  read(file: string): string {
    return readFileSync(join(this.root, file), 'utf8')
  }

  write(file: string, text: string): void {
    mkdirSync(dirname(join(this.root, file)), { recursive: true })
    writeFileSync(join(this.root, file), text)
  }

  /** Runs the release script as a workflow of the repository `https://git.example/acme/gossip` would. */
  release(args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<ProgramResult> {
    return runProgram(process.execPath, [inProject('tools/release.mjs'), ...args], {
      cwd: this.root,
      env: { GITHUB_SERVER_URL: 'https://git.example', GITHUB_REPOSITORY: 'acme/gossip', ...env },
    })
  }

  [Symbol.dispose](): void {
    rmSync(this.root, { recursive: true })
  }
}
