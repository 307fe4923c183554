/** hearsay/grpc: a grpc-js name resolver. It finds gRPC servers by looking at the members' tags. */
export { grpcResolver, type GrpcResolverOptions } from './grpc-resolver.ts'
