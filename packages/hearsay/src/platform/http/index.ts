/**
 * hearsay/http: forwards each HTTP request to the member that owns the request's key. Works with `node:http`, Express
 * and Fastify.
 */
export { type ForwardMiddleware, type ForwardOptions, forwardToOwner } from './forward-to-owner.ts'
