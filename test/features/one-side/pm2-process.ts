// Runs the rows of one site, and prints each result as a line of JSON. Run it on a private machine.
// Arguments: the name of the site, the folder that has `server.mjs`, and PM2's script.
import { SITES, type SiteName } from './pm2-rows.ts'
import { Site } from './pm2-site.ts'

const [name, project = '', pm2 = ''] = process.argv.slice(2)
await SITES[name as SiteName](new Site({ project, pm2, node: process.execPath }))
process.exit()
