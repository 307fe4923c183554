import { HearsayError } from '../error-classes.ts'

/**
 * Creates an error that explains why an optional peer dependency failed to load.
 *
 * Call it from the `catch` of a literal `import()`. Bundlers accept an unresolved import only if its error is caught.
 *
 * @param name - The npm package.
 * @param feature - The feature that needs the package. The error message starts with this text.
 * @param cause - The error that the import threw.
 * @returns `ERR_MISSING_DEPENDENCY` if the package is not installed, and otherwise `ERR_UNSUPPORTED`.
 */
export function optionalDependencyError(name: string, feature: string, cause: unknown): HearsayError {
  const { code, message } = cause as NodeJS.ErrnoException
  if (code === 'ERR_MODULE_NOT_FOUND' || code === 'MODULE_NOT_FOUND') {
    const text = `${feature} needs the optional package "${name}"; run: npm install ${name}`
    return new HearsayError('ERR_MISSING_DEPENDENCY', text, { cause })
  }
  const text = `the package "${name}" failed to load on ${process.platform} ${process.arch}: ${message}`
  return new HearsayError('ERR_UNSUPPORTED', text, { cause })
}
