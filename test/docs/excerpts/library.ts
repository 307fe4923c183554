/** Imports by a variable, because the build of the scripts would replace a literal name with the sources. */
const load = <Module>(name: string): Promise<Module> => import(name)

/** The built package, which the excerpts also import. */
export const hearsay: typeof import('hearsay') = await load('hearsay')

/** The built `hearsay/plugins`. */
export const plugins: typeof import('hearsay/plugins') = await load('hearsay/plugins')

/** The built `hearsay/http`. */
export const http: typeof import('hearsay/http') = await load('hearsay/http')
