import type { FastifyInstance } from 'fastify'
import type { EquivocationProof, HearsayNode, Revocation } from 'hearsay'
import { revokeBody } from './bodies.ts'
import { SCHEMA, type Versioned } from './responses.ts'
import { validate } from './validate.ts'

/** The response to `GET evidence`. All fields are empty unless strict mode is on. */
export interface EvidenceResponse extends Versioned {
  readonly proofs: readonly EquivocationProof[]
  readonly revocations: readonly Revocation[]
  /** The public keys of the members, by name. */
  readonly publicKeys: Readonly<Record<string, string>>
}

/** `POST revoke`. */
export interface RevokeResponse extends Versioned, Revocation {}

/** Adds the routes for equivocation proofs and revocations. */
export function addEvidenceRoutes(http: FastifyInstance, node: HearsayNode): void {
  http.get('/v1/hearsay/evidence', (): EvidenceResponse => {
    return { schema: SCHEMA, proofs: node.proofs(), revocations: node.revocations(), publicKeys: node.publicKeys() }
  })
  http.post('/v1/hearsay/revoke', (request): Promise<RevokeResponse> => {
    return node.revoke(validate(revokeBody, request.body).revocation).then((done) => ({ schema: SCHEMA, ...done }))
  })
}
