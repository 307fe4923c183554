import { readFileSync } from 'node:fs'
import { type Block, blocksOf } from '../../docs/blocks.ts'
import { inProject } from '../../support/project.ts'

const GUIDE = 'docs/how-to/migrate-from-redis.md'
/** It saves explicitly, because an implicit save can fail after a 200. */
const LOGIN = `app.post('/login', (request, response, next) => {
  request.session.user = 'asha'
  request.session.save((error) => (error ? next(error) : response.json({})))
})
`

/** Returns the Express application of the migration guide, with a route to log in. */
export function guideApplication(): string {
  const [{ declarations, code }] = blocksOf(GUIDE, readFileSync(inProject(GUIDE), 'utf8')) as [Block]
  return `${declarations}\n${code.replace("'loopback'", "'10.0.0.254'").replace('const server =', `${LOGIN}$&`)}`
}
