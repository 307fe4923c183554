FROM node:26-slim AS build
WORKDIR /app
COPY package*.json ./
# The tarballs of hearsay, if it was installed from a clone.
COPY vendor* vendor/
RUN npm install --ignore-scripts
COPY tsconfig.json *.ts ./
RUN npm run build && npm prune --omit=dev

FROM node:26-slim
ENV NODE_ENV=production
WORKDIR /app
COPY --from=build /app/node_modules node_modules
COPY --from=build /app/dist dist
COPY package.json products.json ./
USER 1000
EXPOSE 3000/tcp 7946/tcp 7946/udp
# Not "npm start" or a shell: Node.js itself must receive the shutdown signal.
CMD ["node", "dist/main.js"]
