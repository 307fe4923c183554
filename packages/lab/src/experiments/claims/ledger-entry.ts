import type { Measurements, Provenance } from '../experiment.ts'
import type { LedgerSection } from './ledger-sections.ts'

/**
 * The assessment of a statement. `wrong` means that evidence which we trust refutes every reasonable reading. A model
 * with our own assumptions, or another unsourced figure from the document, makes a statement `dubious` at most.
 * `unverifiable` means that the statement has no source and outsiders cannot check it.
 */
export type LedgerVerdict = 'right' | 'plausible' | 'dubious' | 'wrong' | 'unverifiable'

/** How a statement can be checked. */
export type CheckMethod = 'simulation' | 'loopback' | 'formula' | 'public record' | 'not checkable'

/** The result of a check, and the verdict that it implies. */
export interface CheckResult {
  /**
   * The computed values, and the values that would make the statement true. The name of each value includes its unit.
   */
  readonly figures: Measurements
  /** The verdict that follows from the figures alone. It must match the verdict of the ledger entry. */
  readonly verdict: LedgerVerdict
}

/** A computation that checks a statement from the source document. It takes about a second. */
export interface LedgerCheck {
  /** A one-sentence description of the computation. */
  readonly description: string
  readonly run: (seed: number) => CheckResult
}

/** A statement from the source document, together with our assessment of it. */
export interface LedgerEntry {
  /**
   * The statement's section and line in the source document, such as "A1-60". If the line contains several statements,
   * the id ends with a letter.
   */
  readonly id: string
  readonly section: LedgerSection
  /** The line number in the document. */
  readonly line: number
  /**
   * The statement, paraphrased from the source document. It must not say more than the document does: a result that
   * it reports for a company is not a claim about its sample code. Unverifiable figures are left out, so that
   * nobody quotes them as facts.
   */
  readonly statement: string
  readonly method: CheckMethod
  readonly verdict: LedgerVerdict
  readonly reason: string
  /** The basis of the verdict. */
  readonly provenance: Provenance
  /**
   * The documents on which the verdict is based, as URLs or citations. A `wrong` verdict needs a source or a computed
   * check.
   */
  readonly sources?: readonly string[]
  /** The id of an experiment that examines the statement in depth. */
  readonly experiment?: string
  /**
   * The case study claim that tests this statement. The claim must hold if the statement's verdict is `right` or
   * `plausible`, and must fail if it is `dubious` or `wrong`. The `studies` check enforces both rules. If the verdict
   * is `unverifiable`, any result is accepted.
   */
  readonly study?: { readonly name: string; readonly claim: string }
  readonly run?: LedgerCheck
}

/** Returns the fields that locate a statement in the document. */
export function at(section: LedgerSection, line: number, letter = ''): Pick<LedgerEntry, 'id' | 'section' | 'line'> {
  return { id: `${section}-${line}${letter}`, section, line }
}
