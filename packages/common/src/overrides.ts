/** Like `Partial`, but a setting may also be `undefined` under `exactOptionalPropertyTypes`, which selects its default. */
export type Overrides<T> = { readonly [K in keyof T]?: T[K] | undefined }
