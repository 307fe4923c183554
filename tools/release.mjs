#!/usr/bin/env node
// The steps of a release; see "Releasing" in CONTRIBUTING.md. Run it in the repository root. It has no dependencies, so
// that the job which may publish installs nothing.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { posix, resolve } from 'node:path'
import { derivedFields } from './setup/root-manifest.mjs'

/** The published packages, each after its dependencies. */
const PACKAGES = ['packages/hearsay', 'packages/extras', 'packages/agent', 'packages/lab']
const CONSTANTS = ['packages/hearsay/src/node/version.ts', 'packages/agent/src/version.ts']
const OPENAPI_DOCUMENT = 'packages/agent/openapi.json'

const COMMANDS = {
  /** Sets the version in every file, and renews what the root's manifest takes from those of the packages. */
  version(version = '') {
    if (!/^\d+\.\d+\.\d+$/.test(version)) throw new Error(`expected a version such as 1.2.3, got "${version}"`)
    for (const [file, text] of filesAt(version)) writeFileSync(file, text)
  },

  /** Checks that all files have the same version. With a tag, also checks that this version is ready for release. */
  check(tag) {
    const version = currentVersion()
    const stale = [...filesAt(version)].filter(([file, text]) => read(file) !== text).map(([file]) => file)
    if (stale.length > 0)
      throw new Error(`not at version ${version}: ${stale.join(', ')}; run "node tools/release.mjs version ${version}"`)
    if (tag === undefined) return
    if (tag !== `v${version}`) throw new Error(`the tag is ${tag}, but the packages have version ${version}`)
    changelogSection()
    if (!existsSync(`test/compatibility/${version}`))
      throw new Error(`${version} has no compatibility fixtures; run "npm run fixtures" and commit them`)
  },

  /** Prints the changelog's section for this version. */
  notes() {
    process.stdout.write(`${withAbsoluteLinks(changelogSection(), '.')}\n`)
  },

  /** Writes the tarballs of the built packages to a folder, with links to the repository that the workflow runs in. */
  pack(destination = '.') {
    const url = repositoryUrl()
    mkdirSync(destination, { recursive: true })
    for (const directory of PACKAGES) {
      // .npmrc disables the "prepack" script, so nothing else would notice
      if (!existsSync(`${directory}/dist`)) throw new Error(`${directory} is not built; run "npm run build"`)
      const manifest = read(`${directory}/package.json`)
      const readme = read(`${directory}/README.md`)
      const repository = { type: 'git', url: `git+${url}.git`, directory }
      const links = { repository, homepage: `${url}#readme`, bugs: { url: `${url}/issues` } }
      try {
        writeFileSync(`${directory}/package.json`, toJson({ ...JSON.parse(manifest), ...links }))
        writeFileSync(`${directory}/README.md`, withAbsoluteLinks(readme, directory))
        npm(['pack', `./${directory}`, '--ignore-scripts', '--pack-destination', resolve(destination)])
      } finally {
        writeFileSync(`${directory}/package.json`, manifest)
        writeFileSync(`${directory}/README.md`, readme)
      }
    }
  },

  /** Publishes the tarballs in a folder, except those that an earlier run has published. */
  publish(folder = '.') {
    const options = { cwd: folder, env: { ...process.env, ...tokenSetting(folder) } }
    const unpublished = PACKAGES.flatMap((directory) => {
      const { name, version } = readJson(`${directory}/package.json`)
      const tarball = resolve(folder, `${name}-${version}.tgz`)
      const integrity = `sha512-${createHash('sha512').update(readFileSync(tarball)).digest('base64')}`
      const published = publishedIntegrity(`${name}@${version}`, options)
      if (published === undefined) return [tarball]
      if (published !== integrity)
        throw new Error(`${name}@${version} is already published with other contents; release a new version`)
      process.stdout.write(`${name}@${version} is already published\n`)
      return []
    })
    for (const tarball of unpublished) process.stdout.write(npm(['publish', tarball], options))
  },
}

/** Returns the contents that each file with a version must have at this version. */
function filesAt(version) {
  const names = PACKAGES.map((directory) => readJson(`${directory}/package.json`).name)
  const update = (manifest) => {
    manifest.version = version
    for (const ranges of [manifest.dependencies, manifest.peerDependencies])
      for (const name of names) if (ranges?.[name] !== undefined) ranges[name] = version
  }
  const edit = (file, change) => {
    const value = readJson(file)
    change(value)
    return [file, toJson(value)]
  }
  const replace = (pattern) => (file) => [file, read(file).replace(pattern, version)]
  return new Map([
    ...PACKAGES.map((directory) => edit(`${directory}/package.json`, update)),
    edit('package.json', (manifest) => Object.assign(manifest, derivedFields('.'), { version })),
    edit('package-lock.json', (lock) =>
      [lock, ...['', ...PACKAGES].map((path) => lock.packages[path])].forEach(update),
    ),
    ...CONSTANTS.map(replace(/(?<=VERSION = ')[^']*/)),
    replace(/(?<="version": ")[^"]*/)(OPENAPI_DOCUMENT),
  ])
}

function currentVersion() {
  return readJson(`${PACKAGES[0]}/package.json`).version
}

/** Returns the text of the changelog's latest release, which must be the current version. */
function changelogSection() {
  const sections = read('CHANGELOG.md').split(/^## /m).slice(1)
  const latest = sections.find((section) => !section.startsWith('Unreleased')) ?? ''
  const [, version, text] = /^(\S+) - \d{4}-\d\d-\d\d\n+(\S[^]*)/.exec(latest) ?? []
  if (version === currentVersion()) return text.trimEnd()
  throw new Error(`CHANGELOG.md must begin with a section "## ${currentVersion()} - YYYY-MM-DD"`)
}

function repositoryUrl() {
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository } = process.env
  if (server && repository) return `${server}/${repository}`
  throw new Error('set GITHUB_SERVER_URL and GITHUB_REPOSITORY, as GitHub Actions does')
}

/** Makes the relative links in the Markdown of a directory point to the files at this version's tag. */
function withAbsoluteLinks(markdown, directory) {
  const base = `${repositoryUrl()}/blob/v${currentVersion()}`
  return markdown.replace(/(?<=\]\()(?![a-z]+:|#)[^)\s]+/g, (path) => `${base}/${posix.join(directory, path)}`)
}

/** Trusted publishing needs no token, but can be set up only for a package that exists. */
function tokenSetting(cwd) {
  if (!process.env.NPM_TOKEN) return {}
  const { host, pathname } = new URL(npm(['config', 'get', 'registry'], { cwd }))
  return { [`npm_config_//${host}${pathname}:_authToken`]: process.env.NPM_TOKEN }
}

/** Returns undefined if the registry does not have this version. Any other failure stops the release. */
function publishedIntegrity(specifier, options) {
  try {
    return npm(['view', specifier, 'dist.integrity', '--prefer-online'], options).trim() || undefined
  } catch (error) {
    if (/\bcode E404\b/.test(error.message)) return undefined
    throw error
  }
}

function npm(args, options) {
  const { status, stdout, stderr, error } = spawnSync('npm', args, { encoding: 'utf8', ...options })
  if (status !== 0) throw new Error(`npm ${args.join(' ')} failed:\n${error?.message ?? stderr}`)
  return stdout
}

function read(file) {
  return readFileSync(file, 'utf8')
}

function readJson(file) {
  return JSON.parse(read(file))
}

function toJson(value) {
  return `${JSON.stringify(value, undefined, 2)}\n`
}

const [command = '', argument] = process.argv.slice(2)
try {
  if (!Object.hasOwn(COMMANDS, command)) throw new Error(`expected one of: ${Object.keys(COMMANDS).join(', ')}`)
  COMMANDS[command](argument)
} catch (error) {
  process.stderr.write(`release: ${error.message}\n`)
  process.exitCode = 1
}
