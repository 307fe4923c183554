import { parseYaml } from 'hearsay-agent/internal'
import { errorMessage, HearsayError, parseBoolean, parseDuration } from 'hearsay-common'
import { type Document, isCollection, isPair, isScalar, visit } from 'yaml'
import { ExperimentOptionError } from '../option-error.ts'
import { checkScenario, isValidationError } from './check-scenario.ts'
import type { Scenario } from './scenario.ts'

/**
 * Parses a scenario in YAML or JSON.
 *
 * @param path - The file name, for error messages.
 * @throws ExperimentOptionError if the scenario is invalid. The message gives the file, line, field path and allowed
 *   values.
 */
export function readScenario(text: string, path: string): Scenario {
  return readChecked(text, path, checkScenario)
}

/**
 * Parses YAML or JSON and validates the result with `check`. Reports errors in the same way as {@link readScenario}.
 */
export function readChecked<T>(text: string, path: string, check: (value: unknown) => T): T {
  const { document, lineAt } = parseYaml(text, path, (where, problem) => optionError(`${where}: ${problem}`))
  if (document.contents === null) throw optionError(`${path}: the file is empty; write {} to run with the defaults`)
  parseTypedValues(document)
  const value = valueOf(document, path)
  try {
    return check(value)
  } catch (error) {
    if (!isValidationError(error)) throw error
    throw optionError(`${lineAt(offsetOf(document, fieldOf(error)))}: ${error.message}`)
  }
}

/** Converts the texts that settings also accept: a time such as `1m30s`, and `yes` or `no` as an option. */
function parseTypedValues(document: Document): void {
  visit(document, {
    Pair(_, { key, value }, ancestors) {
      const name = String(key)
      if (['tags', 'label', 'region', 'zone'].includes(name)) return visit.SKIP
      if (!isScalar(value) || typeof value.value !== 'string') return undefined
      const isOption = ancestors.some((one) => isPair(one) && ['options', 'swim', 'accrual'].includes(String(one.key)))
      if (name === 'at' || name.endsWith('Ms')) value.value = parseDuration(value.value, 'ms') ?? value.value
      else if (isOption || name === 'accrual') value.value = parseBoolean(value.value) ?? value.value
      return undefined
    },
  })
}

/** Converts a YAML document to a value. Throws if an alias is unresolved or expands excessively. */
function valueOf(document: Document, path: string): unknown {
  try {
    return document.toJS() as unknown
  } catch (error) {
    throw optionError(`${path}: ${errorMessage(error)}`)
  }
}

/** Extracts the field path from an error message that starts with, for example, `faults[2].nodes:`. */
function fieldOf(error: Error): string[] {
  if (error instanceof HearsayError && error.option !== undefined) return error.option.split('.')
  const field = error.message.split(':')[0] ?? ''
  return field.split(/[.[\]]/).filter((part) => part !== '')
}

/**
 * Returns a field's offset in the text. If the field is missing from the file, returns the offset of its closest
 * existing ancestor.
 */
function offsetOf(document: Document, field: readonly string[]): number {
  for (let depth = field.length; depth > 0; depth--) {
    const path = field.slice(0, depth).map((part) => (/^\d+$/.test(part) ? Number(part) : part))
    const node = document.getIn(path, true)
    if ((isScalar(node) || isCollection(node)) && node.range != null) return node.range[0]
  }
  return 0
}

function optionError(message: string): ExperimentOptionError {
  return new ExperimentOptionError(message)
}
