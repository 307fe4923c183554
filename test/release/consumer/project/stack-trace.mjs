// Run with --enable-source-maps. Prints the stack of an error that the library throws.
import { createNode } from 'hearsay'

await createNode({ seeds: [] }).catch((error) => console.log(error.stack))
