"""Imports a standalone PostgreSQL into real members. patroni_cluster.py describes the environment."""
import hashlib
import itertools
import json
import pathlib
import re
import shlex
import subprocess

import patroni_cluster
from patroni_cluster import wait_for
from patroni_outside import Outside

SECRET = {"host": "192.0.2.20", "user": "importer", "password": "not in any log\n", "sslmode": "prefer"}

# Everything that an import could leave behind in the source.
TRACES = """select (select count(*) from pg_replication_slots), (select count(*) from pg_publication),
  (select json_agg(s order by setrole) from pg_db_role_setting s), (select datconnlimit from pg_database where datname = 'shop')"""


class TestCase(patroni_cluster.TestCase):
    """schema is a psql script that creates the source's database shop, and the roles app and importer."""

    schema = ""
    settings = {**patroni_cluster.INIT_SETTINGS, "parameters": {"shared_buffers": "16MB", "max_wal_size": "64MB", "min_wal_size": "32MB",
                                                                "wal_retrieve_retry_interval": "500"}}

    def setUp(self):
        super().setUp()
        self.source, self.ids = Outside(self), itertools.count()
        self.source.start_server()
        self.expect_success(self.source.run(f"psql -Xq -v ON_ERROR_STOP=1 -v rows=2000 -U postgres <<< {shlex.quote(self.schema)}"))
        self.source.sql("alter role importer password 'not in any log'")
        self.untouched = self.source.sql(TRACES).stdout

    def leader(self):
        return wait_for("a primary", lambda: next((member for member in self.running() if member.is_primary()), None))

    def request(self, operation, member=None, secret=SECRET, **fields):
        text = json.dumps({"format_version": "1.0", "operation": operation, "database": "shop", **fields})
        result = subprocess.run((member or self.leader()).command(shlex.join(["python3", "/scripts/admin.py", "import-database", text])),
                                input=json.dumps(secret) + "\n", capture_output=True, text=True)
        return json.loads(self.expect_success(result))

    def obstacles(self, action="start", **fields):
        return {found["code"] for found in self.request("check", action=action, **fields)["obstacles"]}

    def begin(self, action, **fields):
        """Returns a function that polls the job."""
        proposal, member = self.request("check", action=action, **fields), self.leader()
        self.assertEqual(proposal["obstacles"], [])
        digest, caller = hashlib.sha256("\0".join(proposal["statements"]).encode()).hexdigest(), str(next(self.ids))
        poll = lambda: self.request("run", member, action=action, id=caller, statements_digest=digest, **fields)  # noqa: E731
        poll()
        return poll

    def perform(self, action, expected="done", **fields):
        poll = self.begin(action, **fields)
        job = wait_for(f"the {action}", lambda: (job := poll())["state"] != "running" and job)
        self.assertEqual(job["state"], expected, job)
        return job["message"]

    def status(self):
        return self.request("status")["imports"][0]

    def wait_for_state(self, state):
        wait_for(f"the state {state}", lambda: self.status()["state"] == state, 90)

    def follow(self, **fields):
        self.perform("start", **fields)
        self.expect_success(self.leader().psql("alter role app password 'secret'"))
        self.wait_for_state("following")

    def in_target(self, statement):
        return self.expect_success(self.leader().run(f"psql -XAtq -U postgres -d shop -c {shlex.quote(statement)}")).strip()

    def in_source(self, statements, **options):
        return self.expect_success(self.source.sql(statements, **options)).strip()

    def as_role(self, role, side, statement, database="shop"):
        result = self.source.run(f"psql -XAtq 'host={side.address} user={role} password=secret dbname={database}' "
                                 f"-c {shlex.quote(statement)}")
        return result.stdout.strip() if result.returncode == 0 else "failed"

    def configure_source(self, *lines):
        before = self.in_source("select pg_conf_load_time()")
        self.expect_success(self.source.run(f"printf '%s\\n' {shlex.join(lines)} >> /data/pgdata/postgresql.conf"))
        self.in_source("select pg_reload_conf()")
        wait_for("the reload", lambda: self.in_source("select pg_conf_load_time()") != before)

    def remedies(self, action="start", **fields):
        """Returns the statements that the obstacles print."""
        return [statement for found in self.request("check", action=action, **fields)["obstacles"]
                for statement in re.findall("`([^`]*;)`", found["remedy"])]

    def kill_cutover_after(self, step):
        """Lets the job end itself after a function of import_cutover.py, or after it has recorded a phase."""
        path = pathlib.Path(f"{self.leader().root}/scripts/imports.py")
        original = path.read_text()
        path.write_text(original + f"""
import os
def fatal(function):
    def wrapper(*arguments, **options):
        result = function(*arguments, **options)
        return os._exit(1) if {step!r} in (function.__name__, options.get("phase")) else result
    return wrapper
for owner, name in [(Import, "update"), (import_copy, "drop_subscription"), (import_cutover, {step!r}),
                    (import_cutover.Comparison, {step!r})]:
    if hasattr(owner, name):
        setattr(owner, name, fatal(getattr(owner, name)))
""")
        print(self.perform("cutover", "failed"))
        path.write_text(original)
