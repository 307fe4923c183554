import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import {
  API,
  type Checker,
  type NodeHandle,
  type Project,
  SignatureKind,
  type Symbol as TypeSymbol,
  SymbolFlags,
  type Type,
  TypeFlags,
} from 'typescript/unstable/sync'
import { inProject, PROJECT } from '../../support/project.ts'

/**
 * The compiler infers these functions' results again, so it has to name each parameter type and return type.
 * `expand()` leaves out the methods of Node's `EventEmitter`, whose types hearsay cannot export.
 */
const PRELUDE = `
declare function wrap<A extends readonly unknown[], R>(wrapped: (...args: A) => R): (...args: A) => R
declare function expand<T>(value: T): T extends unknown ? { [K in keyof T as Exclude<K, keyof NodeJS.EventEmitter>]: T[K] } : never
declare function wrapNew<A extends readonly unknown[], R>(wrapped: abstract new (...args: A) => R): (...args: A) => R`

/**
 * Returns one program per stable entry point, by import specifier. A program imports nothing but its entry point, and
 * exports a wrapper without type annotations for every function, constructor, method and property. It compiles with
 * `declaration: true` only if an application can name every type that it receives or passes.
 */
export function generateWrappers(): Map<string, string> {
  const compiler = new API({ cwd: PROJECT })
  try {
    const config = inProject('tsconfig.dist.json')
    const { checker, program } = compiler.updateSnapshot({ openProjects: [config] }).getProject(config) as Project
    const programs = new Map<string, string>()
    for (const [specifier, file] of stableEntryPoints()) {
      const source = program.getSourceFile(file)
      const exported = checker.getExportsOfModule((source && checker.getSymbolAtLocation(source)) as TypeSymbol)
      const wrappers = exported.flatMap((symbol) => wrappersOf(checker, symbol))
      const lines = wrappers.map((wrapper, index) => `export const wrapper${index} = ${wrapper}`)
      programs.set(specifier, [`import type * as api from '${specifier}'${PRELUDE}`, ...lines].join('\n'))
    }
    return programs
  } finally {
    compiler.close()
  }
}

function stableEntryPoints(): [specifier: string, file: string][] {
  const { paths } = JSON.parse(readFileSync(inProject('tsconfig.json'), 'utf8')).compilerOptions
  return Object.entries<[string]>(paths)
    .filter(([specifier]) => !/\/internal|\/unstable|-common/.test(specifier))
    .map(([specifier, [file]]) => [specifier, resolve(PROJECT, file)])
}

function wrappersOf(checker: Checker, exported: TypeSymbol): string[] {
  const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported
  const wrappers: string[] = []
  if (symbol.flags & SymbolFlags.Value) {
    const type = checker.getTypeOfSymbol(symbol) as Type
    const name = `typeof api.${exported.name}`
    if (checker.getSignaturesOfType(type, SignatureKind.Call).length > 0)
      wrappers.push(`(value: ${name}) => wrap(value)`)
    if (checker.getSignaturesOfType(type, SignatureKind.Construct).some(({ declaration }) => isPublic(declaration)))
      wrappers.push(`(value: ${name}) => wrapNew(value)`)
    wrappers.push(...membersOf(checker, type, name))
  }
  if (symbol.flags & SymbolFlags.Type) {
    const type = checker.getDeclaredTypeOfSymbol(symbol)
    const name = `api.${exported.name}${typeArgumentsOf(symbol)}`
    if (type.flags & TypeFlags.Union) wrappers.push(`(value: ${name}) => expand(value)`)
    wrappers.push(...membersOf(checker, type, name))
  }
  return wrappers
}

/** Returns a wrapper for each public member, apart from those that are inherited from other packages. */
function membersOf(checker: Checker, type: Type, name: string): string[] {
  return checker
    .getPropertiesOfType(type)
    .filter((member) => !/^(?:#|__)/.test(member.name) && member.declarations.some(isPublic))
    .map((member) => `(value: ${name}) => value[${JSON.stringify(member.name)}]`)
}

function isPublic(declaration: NodeHandle | undefined): boolean {
  if (declaration === undefined || declaration.path.includes('/node_modules/')) return false
  const node = declaration.resolve()
  const docstring = node?.getFullText().slice(0, node.getStart() - node.getFullStart()) ?? ''
  return !docstring.includes('@internal') && !/^(?:protected|private) /.test(node?.getText() ?? '')
}

/** Returns `<any, …>` for the type parameters that have no default. */
function typeArgumentsOf(symbol: TypeSymbol): string {
  const declaration = symbol.declarations[0]?.resolve() as { typeParameters?: readonly { defaultType?: unknown }[] }
  const required = declaration.typeParameters?.filter(({ defaultType }) => defaultType === undefined) ?? []
  return required.length === 0 ? '' : `<${required.map(() => 'any').join(', ')}>`
}
