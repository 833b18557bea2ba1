"""A host outside the deployment, for a standalone PostgreSQL or a consumer. OUTSIDE_ROOTFS names its image, if that is not the members'."""
import os
import pathlib
import shlex
from unittest import mock

from patroni_cluster import Member, sh, wait_for


class Outside(Member):
    def __init__(self, test):
        with mock.patch.dict(os.environ, ROOTFS=os.environ.get("OUTSIDE_ROOTFS", os.environ["ROOTFS"])):
            super().__init__(test.directory, "outside", "192.0.2.20")
        self.environment = [*self.environment, f"PATH={sh(f'cd {self.root}; echo /$(echo usr/lib/postgresql/*/bin)').strip()}:/usr/bin"]
        self.container = self.spawn("postgres", "unshare", "--pid", "--fork", f"--mount-proc={self.root}/proc", "chroot", self.root,
                                    "bash", "-c", "while :; do sleep 1; done")
        self.pid = int(wait_for("it to start", pathlib.Path(f"/proc/{self.container.pid}/task/{self.container.pid}/children").read_text))
        wait_for("its root", lambda: os.path.exists(f"/proc/{self.pid}/root/scripts"))
        test.addCleanup(sh, "ip link delete outside")
        test.addCleanup(self.kill_container)
        test.addCleanup(test.print_logs_if_failed, [self])

    def start_server(self):
        result = self.run("""set -e
            if [ ! -e /data/pgdata ]; then
              initdb -D /data/pgdata -U postgres --no-sync
              echo 'host all all all scram-sha-256' >> /data/pgdata/pg_hba.conf
              printf '%s\\n' wal_level=logical "listen_addresses='*'" "unix_socket_directories='/tmp'" max_prepared_transactions=2 \\
                shared_buffers=16MB max_wal_size=64MB max_slot_wal_keep_size=512MB wal_retrieve_retry_interval=500 \\
                >> /data/pgdata/postgresql.conf
            fi
            pg_ctl start -D /data/pgdata -l /data/log > /dev/null""")
        assert result.returncode == 0, result

    def sql(self, statements, database="shop", user="postgres"):
        return self.run(f"psql -XAtq -v ON_ERROR_STOP=1 -U {user} -d {database} -c {shlex.quote(statements)}")

    def log(self):
        return self.run("cat /data/log").stdout
