// Runs one site, and prints each row and each figure as a line of JSON. Run it on a private machine.
// Arguments: the name of the site, and the paths of the application with a data directory and without one.
import { Site } from '../replaced-machines/real-site.ts'
import { runSite, SITES, type SiteName } from './sites.ts'

const [name, current = '', withoutDataDir = ''] = process.argv.slice(2)
try {
  await runSite(new Site({ current, previous: '' }), SITES[name as SiteName], withoutDataDir)
} catch (error) {
  console.error(String(error))
  process.exitCode = 1
}
process.exit()
