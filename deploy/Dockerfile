# Flotilla's broker and command line in one image: `docker build -f deploy/Dockerfile -t flotilla .`
# The same with a worker and the shipped connectors: `docker build -f deploy/Dockerfile --target worker -t flotilla-worker .`
# BASE can be any Debian image with Node 26.15 or newer, and npm.
ARG BASE=node:26-bookworm-slim
ARG VERSION=0.1.0
ARG REVISION=unknown

FROM ${BASE} AS packages
WORKDIR /flotilla
COPY package.json package-lock.json ./
RUN npm ci --omit=dev --workspaces=false --no-audit --no-fund

FROM packages AS modules
# Remove types and source maps (8 MB).
# Remove TypeScript (25 MB) too, which npm installs as an optional peer of valibot.
RUN rm -rf node_modules/typescript node_modules/@typescript node_modules/.bin/tsc \
  && find node_modules -type f \( -name '*.d.ts' -o -name '*.d.[cm]ts' -o -name '*.map' \) -delete
# Node loads only the CommonJS copies of AWS's credential chain.
RUN rm -rf node_modules/@aws-sdk/*/dist-es node_modules/@aws-sdk/*/dist-types node_modules/@smithy/*/dist-es node_modules/@smithy/*/dist-types
# Remove LevelDB's sources, its binaries for other systems, and the test data of bintrees.
RUN rm -rf node_modules/classic-level/deps node_modules/classic-level/prebuilds/android-* node_modules/classic-level/prebuilds/darwin-* \
  node_modules/classic-level/prebuilds/win32-* node_modules/bintrees/test \
  && find node_modules -type f \( -iname 'readme*.md' -o -iname 'changelog*.md' \) -delete

# Build the bundle that `flotilla start` runs (see src/cli/README.md), and the console's libraries.
# Of the development dependencies, this stage adds only the bundler and those libraries, in their locked versions.
FROM packages AS bundle
RUN npm pkg delete $(node -p "Object.keys(require('./package.json').devDependencies) \
  .filter((name) => !/^(rolldown|preact|@codemirror.*)$/.test(name)).map((name) => 'devDependencies[' + name + ']').join(' ')") \
  && npm install --workspaces=false --ignore-scripts --no-audit --no-fund
COPY src ./src
RUN node src/cli/bundle/build.ts start && node src/platform/console-libraries/build.ts > src/console/libraries.bundle

FROM ${BASE} AS root
# A broker does not need npm, headers, manuals or the C library's character sets (Node has its own). Removing them saves 100 MB.
RUN rm -rf /opt/yarn* /usr/local/include /usr/local/lib/node_modules /usr/local/share /usr/share/doc /usr/share/man /usr/share/locale \
  /usr/share/info /usr/lib/*/gconv \
  && find /usr/local/bin -type l -delete
WORKDIR /flotilla
COPY --from=modules /flotilla/node_modules ./node_modules
COPY package.json LICENSE ./
COPY bin ./bin
COPY src ./src
COPY --from=bundle /flotilla/src/cli/bundle/start.bundle ./src/cli/bundle/
COPY --from=bundle /flotilla/src/console/libraries.bundle ./src/console/
# V8 reuses compiled code only if its options are the same as at run time.
ENV NODE_COMPILE_CACHE=/flotilla/compiled NODE_OPTIONS=--max-semi-space-size=8
RUN ln -s /flotilla/bin/flotilla.js /usr/local/bin/flotilla && install -d -o node -g node /var/lib/flotilla "$NODE_COMPILE_CACHE"
# A new volume gets the owner of the directory that it is mounted on. The compose files mount volumes here.
RUN install -d -o node -g node /store /etc/flotilla /security /security/broker-1 /security/broker-2 /security/broker-3
USER node
# Run a broker once to fill the compile cache (12 MB). Containers then start from compiled code, even on a read-only file system.
RUN flotilla start --set node.id=1 --set log.dirs=/tmp/first --set flotilla.http.listener=127.0.0.1:7180 & \
  flotilla cluster health --bootstrap 127.0.0.1:9400 --wait --timeout 120 && kill $! && wait $! && rm -r /tmp/first
# Do the same with TLS and a login, and then delete the keys.
RUN flotilla security init /tmp/first --hosts 127.0.0.1 --password-file /tmp/first/password >/dev/null
RUN flotilla start --config /tmp/first/broker-1/broker.yaml & \
  flotilla cluster health --profile /tmp/first/client/profile.yaml --wait --timeout 120 && kill $! && wait $! && rm -r /tmp/first

# Copy everything into one layer, so that the files removed above take no space. Both images share that layer.
FROM scratch AS common
COPY --from=root / /
ENV PATH=/usr/local/bin:/usr/bin:/bin NODE_COMPILE_CACHE=/flotilla/compiled
WORKDIR /flotilla
USER node
STOPSIGNAL SIGTERM
ENTRYPOINT ["flotilla"]

FROM common AS broker
ARG VERSION
ARG REVISION
LABEL org.opencontainers.image.title="Flotilla" \
  org.opencontainers.image.description="Kafka-class event streaming on Raft: broker and command line" \
  org.opencontainers.image.licenses="Apache-2.0" \
  org.opencontainers.image.version="${VERSION}" \
  org.opencontainers.image.revision="${REVISION}"
# Keep the young generation small and return freed buffers to the system, as `flotilla dev` does (src/platform/process/heap.ts).
ENV NODE_OPTIONS=--max-semi-space-size=8 \
  MALLOC_MMAP_THRESHOLD_=4194304 \
  MALLOC_TRIM_THRESHOLD_=16777216 \
  MALLOC_ARENA_MAX=1 \
  FLOTILLA_LOG_DIRS=/var/lib/flotilla \
  # Serves /livez and /readyz to the container runtime.
  FLOTILLA_HTTP_LISTENER=0.0.0.0:7180
VOLUME /var/lib/flotilla
EXPOSE 7101 7180
# The check uses only Bash, because starting Node every two seconds would cost more than an idle broker.
HEALTHCHECK --interval=2s --timeout=5s --start-period=60s --retries=5 \
  CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/${FLOTILLA_HTTP_LISTENER##*:} && printf 'GET /readyz HTTP/1.0\\r\\n\\r\\n' >&3 && read -r _ status _ <&3 && [ \"$status\" = 200 ]"]
CMD ["start"]

FROM ${BASE} AS libraries
WORKDIR /build
COPY package-lock.json ./
COPY deploy/worker/libraries.js ./deploy/worker/libraries.mjs
COPY src/worker/plugins/connector-manifest.ts ./src/worker/plugins/
COPY connectors ./connectors
RUN node deploy/worker/libraries.mjs

FROM bundle AS worker-bundles
RUN node src/cli/bundle/build.ts worker && node src/cli/bundle/build.ts thread

FROM common AS worker
COPY --from=libraries /build/connectors ./connectors
COPY --from=worker-bundles /flotilla/src/cli/bundle/worker.bundle /flotilla/src/cli/bundle/thread.bundle ./src/cli/bundle/
COPY deploy/worker ./deploy/worker
USER root
# The compose files mount volumes on all but /plugins.
RUN install -d /plugins && install -d -o node -g node /files /var/cache/flotilla-sql /security/worker /run/flotilla-admin
USER node
RUN deploy/worker/warm-up.sh
ARG VERSION
ARG REVISION
LABEL org.opencontainers.image.title="Flotilla worker" \
  org.opencontainers.image.description="Flotilla's worker: connectors, SQL and command line" \
  org.opencontainers.image.licenses="Apache-2.0" \
  org.opencontainers.image.version="${VERSION}" \
  org.opencontainers.image.revision="${REVISION}"
ENV FLOTILLA_LISTENERS=http://0.0.0.0:8083 FLOTILLA_PLUGIN_PATH=/plugins FLOTILLA_SQL_STATE_DIR=/var/cache/flotilla-sql
ENV MALLOC_MMAP_THRESHOLD_=131072 MALLOC_TRIM_THRESHOLD_=16777216 MALLOC_ARENA_MAX=1
VOLUME /var/cache/flotilla-sql
EXPOSE 8083
HEALTHCHECK --interval=2s --timeout=5s --start-period=60s --retries=5 CMD ["/flotilla/deploy/worker/health.sh"]
CMD ["worker"]

# The last stage is the default target.
FROM broker
