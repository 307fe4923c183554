import { type Initiator, Reconciler, type Responder } from 'hearsay-extras/reconcile'

/** Exchanges messages until the initiator knows the difference between the two sets. */
export function runReconciliation(initiator: Initiator, responder: Responder): Reconciler {
  const reconciler = new Reconciler(initiator)
  let message: Uint8Array | undefined = reconciler.begin()
  while (message !== undefined) message = reconciler.receive(responder.respond(message))
  return reconciler
}
