# Build from the repository root: docker build --file deploy/Dockerfile --tag hearsay .

# The compiled code and the dashboard are the same for every architecture.
FROM --platform=$BUILDPLATFORM node:26-slim AS build
WORKDIR /build
COPY .npmrc package.json package-lock.json tsconfig.json tsconfig.dist.json ./
COPY packages packages
COPY tools/dev-dependencies tools/dev-dependencies
COPY tools/setup tools/setup
COPY tools/run.mjs tools/
RUN npm run build \
 && rm -rf node_modules packages/*/node_modules

# The dependencies are not: LMDB has a native module. "npm ci" also installs the optional Kubernetes client.
FROM node:26-slim AS install
WORKDIR /build
COPY --from=build /build .
RUN npm ci --omit=dev --ignore-scripts --workspaces --workspace hearsay-agent \
 && node --eval "import('@kubernetes/client-node'); import('lmdb')" \
 && rm -r packages/common packages/lab packages/web

FROM node:26-slim
# The release workflow adds the version, the source and the revision.
LABEL org.opencontainers.image.title="hearsay" \
      org.opencontainers.image.description="The hearsay agent: cluster membership and service discovery without servers" \
      org.opencontainers.image.licenses="Apache-2.0"
ENV NODE_ENV=production
WORKDIR /usr/lib/hearsay
COPY --from=install /build/node_modules node_modules
COPY --from=install /build/packages packages
RUN ln -s /usr/lib/hearsay/packages/agent/dist/main.js /usr/bin/hearsay
# The base image's "node" user. Kubernetes needs the numeric id to verify runAsNonRoot.
USER 1000
# Gossip on 7946. Health checks and metrics on 8590, if the "monitor" setting is configured.
EXPOSE 7946/tcp 7946/udp 8590/tcp
ENTRYPOINT ["hearsay"]
CMD ["agent"]
