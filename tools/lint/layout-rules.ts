import { basename, dirname } from 'node:path'
import { type Finding, lineOf } from './project.ts'
import type { Rule } from './rule.ts'

const KEBAB = /^\.?[a-z0-9]+(?:-[a-z0-9]+)*(?:\.[a-z0-9]+(?:-[a-z0-9]+)*)*$/
const MACHINE_PATH = /(?<![\w.:/-])\/(?:work|root|home\/[a-z][\w-]*|Users\/\w+)\/[\w.-]+/g
const REGISTRY = /\b(?:registry|npm|artifactory|nexus)\.[a-z0-9-]+\.[a-z]{2,}\b|"resolved":\s*"https?:/g

/** Requires kebab-case file names. */
export const namesRule: Rule = {
  name: 'file names',
  description: 'source files are named in kebab-case',
  find: (project) =>
    project.sources
      .filter((source) => !KEBAB.test(basename(source.path)))
      .map((source) => ({
        file: source.path,
        line: 1,
        problem: 'the name is not kebab-case',
        advice: 'rename it: one-concept.ts',
      })),
}

/** Warns of source folders without a test. */
export const testsRule: Rule = {
  name: 'colocated tests',
  description: 'every source folder has a test (a warning)',
  find: (project) => {
    // The pages are tested in a browser, by test/browser.
    const sources = project.sources.filter((source) => /^packages\/(?!web\/)/.test(source.path))
    const tested = new Set(sources.filter((source) => source.isTest).map((source) => dirname(source.path)))
    const code = sources.filter((source) => !source.isTest && basename(source.path) !== 'index.ts') // an index only re-exports
    const folders = new Set(code.map((source) => dirname(source.path)))
    const bare = [...folders].filter((folder) => basename(folder) !== 'src' && !tested.has(folder)).sort()
    return bare.map((file) => ({ file, line: 1, problem: 'the folder has no test', advice: 'add one', warning: true }))
  },
}

/** Keeps the repository portable. */
export const portabilityRule: Rule = {
  name: 'portability',
  description: 'no file names a machine-specific path or a package registry',
  find: (project) =>
    project.texts.flatMap((file) => [
      ...findMatches(file, MACHINE_PATH, 'a machine-specific path', 'make it relative to the project'),
      ...findMatches(
        file,
        REGISTRY,
        'a package registry',
        'remove it; the registry comes from the user’s npm settings',
      ),
    ]),
}

/** The scripts that have no types yet. Remove one when you rewrite it, and add none. */
const UNTYPED_SCRIPTS = `ci ci/gate ci/run-command ci/stages package release run setup/build-web setup/build setup/child
  setup/commands setup/early-failures setup/entries setup/lock setup/log setup/node-version
  setup/root setup/run-tests`
  .split(/\s+/)
  .map((name) => `tools/${name}.mjs`)

/** Has the compiler check the scripts that are JavaScript. */
export const typedScriptsRule: Rule = {
  name: 'typed scripts',
  description: 'every new script in tools is type-checked',
  find: (project) =>
    project.texts
      .filter(({ path }) => /^tools\/.*\.[cm]?js$/.test(path) && !UNTYPED_SCRIPTS.includes(path))
      .filter(({ text }) => !/^(?:#!.*\n)?\/\/ @ts-check\n/.test(text))
      .map(({ path }) => ({
        file: path,
        line: 1,
        problem: 'the script is not type-checked',
        advice: 'start it with // @ts-check',
      })),
}

export const layoutRules: readonly Rule[] = [namesRule, testsRule, portabilityRule, typedScriptsRule]

function findMatches(file: { path: string; text: string }, pattern: RegExp, label: string, advice: string): Finding[] {
  return [...file.text.matchAll(pattern)].map((match) => ({
    file: file.path,
    line: lineOf(file.text, match.index),
    problem: `${label}: ${match[0]}`,
    advice,
  }))
}
