import { errorMessage, HearsayError } from 'hearsay-common'
import { type Document, isCollection, isScalar, LineCounter, parseDocument } from 'yaml'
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
  const lines = new LineCounter()
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false })
  const [problem] = document.errors
  if (problem !== undefined) throw optionError(`${path}:${lines.linePos(problem.pos[0]).line}: ${problem.message}`)
  const value = valueOf(document, path)
  try {
    return check(value)
  } catch (error) {
    if (!isValidationError(error)) throw error
    throw optionError(`${path}:${lineOf(document, lines, fieldOf(error))}: ${error.message}`)
  }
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
 * Returns a field's line number. If the field is missing from the file, returns the line of its closest existing
 * ancestor.
 */
function lineOf(document: Document, lines: LineCounter, field: readonly string[]): number {
  for (let depth = field.length; depth > 0; depth--) {
    const path = field.slice(0, depth).map((part) => (/^\d+$/.test(part) ? Number(part) : part))
    const node = document.getIn(path, true)
    if ((isScalar(node) || isCollection(node)) && node.range != null) return lines.linePos(node.range[0]).line
  }
  return 1
}

function optionError(message: string): ExperimentOptionError {
  return new ExperimentOptionError(message)
}
