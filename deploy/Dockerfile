# Flotilla's broker and command line in one image: `docker build -f deploy/Dockerfile -t flotilla .`
# BASE: any Debian image with Node 24 and npm.
ARG BASE=node:24-bookworm-slim

FROM ${BASE} AS modules
WORKDIR /flotilla
COPY package.json package-lock.json ./
# The base image has Node 24 already, so the pinned one stays out. Types and source maps are 8 MB that nothing runs.
# npm also installs TypeScript, 25 MB, as an optional peer of valibot.
RUN npm ci --omit=dev --no-audit --no-fund && rm -rf node_modules/node-linux-* node_modules/node-bin-* node_modules/.bin/node \
  && rm -rf node_modules/typescript node_modules/@typescript node_modules/.bin/tsc \
  && find node_modules -type f \( -name '*.d.ts' -o -name '*.d.[cm]ts' -o -name '*.map' \) -delete
# LevelDB's sources, and its binaries for other systems.
RUN rm -rf node_modules/classic-level/deps node_modules/classic-level/prebuilds/android-* node_modules/classic-level/prebuilds/darwin-* \
  node_modules/classic-level/prebuilds/win32-*

# What `flotilla start` runs from (src/cli/README.md). The bundler stays in this stage.
FROM ${BASE} AS bundle
WORKDIR /build
COPY package.json ./flotilla/
RUN npm install --prefix /build --ignore-scripts --no-audit --no-fund "rolldown@$(node -p "require('./flotilla/package.json').devDependencies.rolldown")"
COPY --from=modules /flotilla/node_modules ./flotilla/node_modules
COPY src ./flotilla/src
RUN node flotilla/src/cli/bundle/build.ts start

FROM ${BASE} AS root
# A broker needs neither npm nor headers nor manuals: with them the image is 90 MB larger.
RUN rm -rf /opt/yarn* /usr/local/include /usr/local/lib/node_modules /usr/local/share /usr/share/doc /usr/share/man /usr/share/locale \
  && find /usr/local/bin -type l -delete
WORKDIR /flotilla
COPY --from=modules /flotilla/node_modules ./node_modules
COPY package.json LICENSE ./
COPY bin ./bin
COPY src ./src
COPY --from=bundle /build/flotilla/src/cli/bundle/start.bundle ./src/cli/bundle/
# V8 takes compiled code only where its options are the same.
ENV NODE_COMPILE_CACHE=/flotilla/compiled NODE_OPTIONS=--max-semi-space-size=2
RUN ln -s /flotilla/bin/flotilla.js /usr/local/bin/flotilla && install -d -o node -g node /var/lib/flotilla "$NODE_COMPILE_CACHE"
# A new volume gets the owner of the directory that it is mounted on. docker-compose.secure.yaml mounts some here.
RUN install -d -o node -g node /etc/flotilla /security /security/broker-1 /security/broker-2 /security/broker-3
USER node
# A first broker with all that others will have, so that they start from compiled code, also where the file system is read-only. What compiles is 12 MB that stay.
RUN flotilla start --set node.id=1 --set log.dirs=/tmp/first --set flotilla.http.listener=127.0.0.1:7180 & \
  flotilla cluster health --bootstrap 127.0.0.1:9400 --wait --timeout 120 && kill $! && wait $! && rm -r /tmp/first
# The same with TLS and a login. Its keys are removed with it.
RUN flotilla security init /tmp/first --hosts 127.0.0.1 --password-file /tmp/first/password >/dev/null
RUN flotilla start --config /tmp/first/broker-1/broker.yaml & \
  flotilla cluster health --profile /tmp/first/client/profile.yaml --wait --timeout 120 && kill $! && wait $! && rm -r /tmp/first

# One layer, without what was removed above.
FROM scratch
COPY --from=root / /
ARG VERSION=0.1.0
ARG REVISION=unknown
LABEL org.opencontainers.image.title="Flotilla" \
  org.opencontainers.image.description="Kafka-class event streaming on Raft: broker and command line" \
  org.opencontainers.image.licenses="Apache-2.0" \
  org.opencontainers.image.version="${VERSION}" \
  org.opencontainers.image.revision="${REVISION}"
ENV PATH=/usr/local/bin:/usr/bin:/bin \
  NODE_COMPILE_CACHE=/flotilla/compiled \
  # What `flotilla dev` gives its brokers as well (src/platform/heap.ts): a small young generation, and freed buffers go back to the system.
  NODE_OPTIONS=--max-semi-space-size=2 \
  MALLOC_MMAP_THRESHOLD_=4194304 \
  MALLOC_TRIM_THRESHOLD_=16777216 \
  MALLOC_ARENA_MAX=1 \
  FLOTILLA_LOG_DIRS=/var/lib/flotilla \
  # /livez and /readyz, for whatever runs the container.
  FLOTILLA_HTTP_LISTENER=0.0.0.0:7180
WORKDIR /flotilla
USER node
VOLUME /var/lib/flotilla
EXPOSE 7101 7180
STOPSIGNAL SIGTERM
# Bash alone asks: a process of Node every other second would cost more than the broker at rest.
HEALTHCHECK --interval=2s --timeout=5s --start-period=60s --retries=5 \
  CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/${FLOTILLA_HTTP_LISTENER##*:} && printf 'GET /readyz HTTP/1.0\\r\\n\\r\\n' >&3 && read -r _ status _ <&3 && [ \"$status\" = 200 ]"]
ENTRYPOINT ["flotilla"]
CMD ["start"]
