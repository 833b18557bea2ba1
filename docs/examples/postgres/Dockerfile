# The image for `profile: postgres`. Pin the minor version, and keep the Debian release: its C library is part of the image.
#
#   docker build --tag registry.example.com/postgres-patroni:17.12 .
ARG POSTGRES_VERSION=17.12

# The module that keeps a cancelled commit from succeeding. Its source must be in the build context.
FROM postgres:${POSTGRES_VERSION}-trixie AS module
RUN apt-get update && apt-get install --yes --no-install-recommends gcc libc6-dev "postgresql-server-dev-$PG_MAJOR"
COPY quorate_commit.c .
RUN cc -O2 -Wall -Werror -shared -fPIC -isystem "/usr/include/postgresql/$PG_MAJOR/server" -o quorate_commit.so quorate_commit.c

FROM postgres:${POSTGRES_VERSION}-trixie
# The tested versions. The names are in lower case, because both programs read upper-case variables as their settings.
ARG patroni_version=4.1.5-1.pgdg13+1
ARG pgbackrest_version=2.60.0-1.pgdg13+1
# PostgreSQL's apt repository drops old versions, but its archive keeps all. The low priority keeps apt from taking other packages from it.
RUN server=$(postgres --version) \
    && apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates \
    && echo 'deb [signed-by=/usr/local/share/keyrings/postgres.gpg.asc] https://apt-archive.postgresql.org/pub/repos/apt' \
        'trixie-pgdg-archive main' > /etc/apt/sources.list.d/pgdg-archive.list \
    && printf 'Package: *\nPin: origin apt-archive.postgresql.org\nPin-Priority: 100\n' > /etc/apt/preferences.d/pgdg-archive \
    && apt-get update \
    && apt-get install --yes --no-install-recommends \
        "patroni=$patroni_version" "pgbackrest=$pgbackrest_version" python3-etcd python3-psycopg2 \
    && apt-mark hold patroni pgbackrest \
    && test "$(postgres --version)" = "$server" \
    && rm -rf /var/lib/apt/lists/* /etc/apt/sources.list.d/pgdg-archive.list /etc/apt/preferences.d/pgdg-archive
COPY --from=module /quorate_commit.so /usr/lib/postgresql/$PG_MAJOR/lib/
# The base image uses SIGINT, which is meant for PostgreSQL.
STOPSIGNAL SIGTERM
USER 999:999
RUN test "$(patroni --version)" = "patroni ${patroni_version%%-*}" && test "$(pgbackrest version)" = "pgBackRest ${pgbackrest_version%%-*}"
