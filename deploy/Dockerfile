# Build from the repository root: docker build --file deploy/Dockerfile --tag hearsay .
FROM node:24-slim AS build
WORKDIR /build
COPY .npmrc package.json package-lock.json tsconfig.json tsconfig.dist.json ./
COPY packages packages
COPY tools/setup tools/setup
COPY tools/run.mjs tools/
# "npm ci" also installs the agent's optional peer, the Kubernetes client.
RUN npm run build \
 && npm ci --omit=dev --ignore-scripts --workspace hearsay-agent \
 && node --eval "import('@kubernetes/client-node')" \
 && rm -r packages/lab

FROM node:24-slim
ENV NODE_ENV=production
WORKDIR /usr/lib/hearsay
COPY --from=build /build/node_modules node_modules
COPY --from=build /build/packages packages
RUN ln -s /usr/lib/hearsay/packages/agent/dist/main.js /usr/bin/hearsay
# The base image's "node" user. Kubernetes needs the numeric id to verify runAsNonRoot.
USER 1000
# Gossip on 7946. Health checks and metrics on 8590, if the "monitor" setting is configured.
EXPOSE 7946/tcp 7946/udp 8590/tcp
ENTRYPOINT ["hearsay"]
CMD ["agent"]
