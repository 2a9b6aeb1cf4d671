# One member, for amd64 and arm64. Its flags come as arguments or as ETCD_* variables; those of Bitnami's image of etcd are
# taken, too. It is made of the musterd-*.tgz beside this file, which `npm run release` builds.
# With `gateway` as its first argument, it is a stand-alone gateway on port 2390 instead.
FROM --platform=$BUILDPLATFORM node:26-trixie-slim AS install
ARG TARGETARCH
WORKDIR /opt/muster
# Compiled parts come with the packages of each platform: nothing is built, and nothing runs that is not this machine's.
RUN --mount=type=bind,target=/context \
    package=$(ls /context/musterd-*.tgz) && \
    npm install --ignore-scripts --no-audit --no-fund --os=linux --libc=glibc \
      --cpu=$(echo "$TARGETARCH" | sed s/amd64/x64/) "$package" && \
    mkdir bin && \
    printf '#!/bin/sh\nexec musterd container etcd "$@"\n' >bin/etcd && \
    printf '#!/bin/sh\nexec musterd ctl "$@"\n' | tee bin/etcdctl >bin/musterctl && \
    chmod 755 bin/* && \
    install -d -o 1001 -g 0 -m 770 /data

FROM node:26-trixie-slim
COPY --from=install /opt/muster /opt/muster
# Commands that were written for etcd's image look for its programs here.
COPY --from=install /opt/muster/bin/ /usr/local/bin/
# Where data goes, and where Bitnami's image has it: a volume is the user's own in either place.
COPY --from=install --chown=1001:0 /data /var/lib/muster
COPY --from=install --chown=1001:0 /data /bitnami/etcd
ENV PATH=/opt/muster/node_modules/.bin:$PATH
USER 1001
VOLUME /var/lib/muster
EXPOSE 2379 2380 2390
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s CMD ["musterd", "container", "ready"]
ENTRYPOINT ["node", "/opt/muster/node_modules/musterd/dist/musterd.js", "container"]
