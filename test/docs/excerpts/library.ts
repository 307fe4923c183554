/** Imports by a variable, because the build of the scripts would replace a literal name with the sources. */
const load = <Module>(name: string): Promise<Module> => import(name)

/** The built package, which the excerpts also import. */
export const hearsay: typeof import('hearsay') = await load('hearsay')

/** The built `hearsay/plugins`. */
export const plugins: typeof import('hearsay/plugins') = await load('hearsay/plugins')

/** The built `hearsay/http`. */
export const http: typeof import('hearsay/http') = await load('hearsay/http')

/** The built `hearsay/testing`. */
export const testing: typeof import('hearsay/testing') = await load('hearsay/testing')

/** The built `hearsay/sim`. */
export const simulator: typeof import('hearsay/sim') = await load('hearsay/sim')

/** The built `hearsay/protocols`. */
export const protocols: typeof import('hearsay/protocols') = await load('hearsay/protocols')

/** The built `hearsay/reconcile`. */
export const reconcile: typeof import('hearsay/reconcile') = await load('hearsay/reconcile')

/** Loads the built `hearsay-agent`, which few examples need. */
export const loadAgent = (): Promise<typeof import('hearsay-agent')> => load('hearsay-agent')
