import { type Initiator, Reconciler, type Responder } from 'hearsay/reconcile'

/** Exchanges messages until the initiator knows the difference between the two sets. */
export function runReconciliation(asker: Initiator, answerer: Responder): Reconciler {
  const reconciler = new Reconciler(asker)
  let message: Uint8Array | undefined = reconciler.begin()
  while (message !== undefined) message = reconciler.receive(answerer.respond(message))
  return reconciler
}
