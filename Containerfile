# ringbench with Redis, etcd and PostgreSQL. docs/guides/container.md says how to build and run it.

# Debian 13, or an image that is built on it.
ARG BASE=debian:trixie-slim
# An image with npm and /usr/local/bin/node, 26.10 or later, which must also start in BASE.
ARG NODE=node:26-trixie-slim

FROM ${NODE} AS build
WORKDIR /src
COPY package.json package-lock.json .npmrc ./
COPY scripts/prepare.js scripts/
RUN npm ci --no-audit --no-fund
COPY . .
RUN npm pack \
  && mkdir -p /out/ringbench \
  && tar -xzf ringbench-*.tgz -C /out/ringbench --strip-components 1
# The client libraries of the databases are optional peer dependencies. Making them required keeps `npm prune` from
# removing them, and they stay at the versions in the lock file.
RUN npm pkg delete devDependencies peerDependenciesMeta \
  && npm prune --ignore-scripts --no-audit --no-fund \
  && mv node_modules /out/ringbench/

FROM ${BASE}
# Node needs libatomic1, the `charts` command needs a font, network partitions need iproute2, the
# fault suite needs strace, and `--cold` needs fincore from util-linux-extra. Under Kubernetes,
# faults of the kind `command` run kubectl. The PostgreSQL package creates a database cluster and a
# private key; both are unused, so they are removed.
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
    etcd-server postgresql redis-server \
    fonts-liberation iproute2 kubectl libatomic1 strace tini util-linux-extra \
  && rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb \
    /var/lib/postgresql/* /etc/ssl/private/*
COPY --from=build /usr/local/bin/node /usr/local/bin/node
# Installed in /node_modules so that a user's engine in /data can import "ringbench".
COPY --from=build /out/ringbench /node_modules/ringbench
RUN ln -s /node_modules/ringbench/dist/bench/cli/main.js /usr/local/bin/ringbench
COPY scripts/container-entrypoint.sh /usr/local/bin/

# A volume keeps the data off the overlay file system, which may ignore syncs.
VOLUME /data
WORKDIR /data
# tini reaps the orphaned children of killed servers, which Node would not do as process 1.
ENTRYPOINT ["tini", "--", "container-entrypoint.sh", "ringbench"]
CMD ["--help"]
