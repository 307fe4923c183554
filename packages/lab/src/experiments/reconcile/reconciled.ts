import { type Answerer, type Asker, Reconciler } from '../../../../hearsay/src/protocols/state/index.ts'

/** Carries messages there and back until one side knows in what both differ. */
export function reconciled(asker: Asker, answerer: Answerer): Reconciler {
  const reconciler = new Reconciler(asker)
  let message: Uint8Array | undefined = reconciler.begin()
  while (message !== undefined) message = reconciler.receive(answerer.answer(message))
  return reconciler
}
