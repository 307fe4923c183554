/** Matches the name of a configuration or service file. */
export const CONFIG_FILE_NAME: RegExp = /\.(?:ya?ml|json|hcl)$/i
