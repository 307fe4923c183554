/** hearsay/grpc: a grpc-js name resolver that finds servers among the members, by their tags. */
export { grpcResolver, type GrpcResolverOptions } from './grpc-resolver.ts'
export type { GrpcModule } from './resolver.ts'
