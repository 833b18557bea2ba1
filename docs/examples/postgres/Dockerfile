# The image for `profile: postgres`. Pin the minor version, and keep the Debian release: its C library is part of the image.
#
#   docker build --tag registry.example.com/postgres-patroni:17.12 .
ARG POSTGRES_VERSION=17.12
FROM postgres:${POSTGRES_VERSION}-trixie
# apt installs the newest of the tested versions, and no other. Debian 13 itself has the older one of each.
RUN printf 'Package: %s\nPin: version %s\nPin-Priority: %s\n\n' \
        patroni '/^4\.(0\.7|1\.5)-/' 990 \
        pgbackrest '/^2\.(55\.1|60\.0)-/' 990 \
        'patroni pgbackrest' '*' -1 > /etc/apt/preferences.d/tested-versions \
    && apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates patroni python3-etcd python3-psycopg2 pgbackrest \
    && rm -rf /var/lib/apt/lists/*
# The base image uses SIGINT, which is meant for PostgreSQL.
STOPSIGNAL SIGTERM
USER 999:999
