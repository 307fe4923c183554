import type { HearsayNode } from 'hearsay'
import type { Plugin } from 'hearsay/plugin-api'
import type { Signatures, Statement } from 'hearsay/unstable'

/**
 * A payment. Each payer numbers its payments. Two different payments with the same payer and number are a double spend.
 */
export interface Payment {
  readonly payer: string
  readonly number: number
  readonly payee: string
  /** The payer's signature, in base64. */
  readonly signature: string
}

/** A plugin that lets the application sign and verify statements. hearsay detects statements that conflict. */
export const signing: Plugin<{ readonly signatures: Signatures }> = {
  name: 'signing',
  setup({ trust }) {
    if (trust === undefined) throw new Error('payments require strict mode')
    return { signatures: trust }
  },
}

/** Options for {@link Payments}. */
export interface PaymentsOptions {
  /** The names of all zones. Each zone has a topic, and a payer publishes every payment on all of these topics. */
  readonly zones: readonly string[]
  /** The zone whose topic this node subscribes to. */
  readonly zone: string
  readonly onPayment: (payment: Payment) => void
}

/** Publishes and receives signed payments. If a member sends invalid or conflicting payments, hearsay penalizes it. */
export class Payments {
  readonly #node: HearsayNode<[typeof signing]>
  readonly #zones: readonly string[]
  #lastNumber = 0

  constructor(node: HearsayNode<[typeof signing]>, { zones, zone, onPayment }: PaymentsOptions) {
    this.#node = node
    this.#zones = zones
    const topic = node.topic(`payments.${zone}`, { validate: ({ text }) => this.#validate(text) })
    topic.on('message', ({ text }) => onPayment(JSON.parse(text) as Payment))
  }

  /** Signs the next payment, and publishes it in every zone. */
  async pay(payee: string): Promise<void> {
    const payment = this.sign(this.nextNumber(), payee)
    await Promise.all(this.#zones.map((zone) => this.publish(zone, payment)))
  }

  nextNumber(): number {
    return ++this.#lastNumber
  }

  sign(number: number, payee: string): Payment {
    const unsigned = { payer: this.#node.name, number, payee }
    const signature = this.#node.signatures.signStatement(this.#statementOf(unsigned))
    return { ...unsigned, signature: Buffer.from(signature).toString('base64') }
  }

  async publish(zone: string, payment: Payment): Promise<void> {
    await this.#node.topic(`payments.${zone}`).publish(JSON.stringify(payment))
  }

  /**
   * Validates a payment. A rejection penalizes the publisher, so a payment is rejected only if no honest member would
   * publish it.
   */
  #validate(text: string): 'accept' | 'reject' | 'ignore' {
    const payment = parsePayment(text)
    if (payment === undefined) return 'reject'
    const signature = Buffer.from(payment.signature, 'base64')
    const signer = this.#node.signatures.verifyStatement({ ...this.#statementOf(payment), signature })
    if (signer === 'invalid') return 'reject'
    if (signer === 'untrusted' || signer.isRevoked) return 'ignore'
    return signer.name === payment.payer ? 'accept' : 'reject'
  }

  /**
   * Returns the statement that a payer signs. Signing two different statements for one payment number proves that the
   * payer cheated.
   */
  #statementOf({ payer, number, payee }: Omit<Payment, 'signature'>): Statement {
    const digest = this.#node.signatures.hash(Buffer.from(JSON.stringify([payer, payee])))
    return { stream: 'payments', first: number, last: number, digest }
  }
}

function parsePayment(text: string): Payment | undefined {
  try {
    const payment = JSON.parse(text) as Payment
    const hasTexts = [payment.payer, payment.payee, payment.signature].every((field) => typeof field === 'string')
    return hasTexts && Number.isSafeInteger(payment.number) && payment.number > 0 ? payment : undefined
  } catch {
    return undefined
  }
}
