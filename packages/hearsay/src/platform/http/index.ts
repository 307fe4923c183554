/** hearsay/http: forwards HTTP requests to the owner of their key, for `node:http`, Express and Fastify. */
export { type ForwardMiddleware, type ForwardOptions, forwardToOwner } from './forward-to-owner.ts'
