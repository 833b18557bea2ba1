"""admin.py and its command server, in real processes. The health check is replaced by one that prints its version and its parent."""
import os
import signal
import subprocess
import time

import test_packed
from test_packed import PACKED, PLAIN

HEALTH = """
import os, sys, time
from clients import Failure
ID_AGE_LIMIT = describe_hung_sender = None
def member():
    with open(os.path.join(os.environ["CASES"], "case")) as file:
        exec(file.read())
    print("VERSION", os.getppid())
"""


class CommandServer(test_packed.Volume):
    def setUp(self):
        super().setUp()
        self.socket, self.environment = self.root / "..socket", {**os.environ, "CASES": str(self.root / "..cases")}
        (self.root / "..cases").mkdir()
        self.mount_version("first")
        self.server = self.enterContext(subprocess.Popen(self.command("admin.py", "serve-commands"), env=self.environment))
        self.addCleanup(self.server.kill)
        self.wait_until_served()

    def mount_version(self, version):
        changed = {name: PLAIN[name].replace("/dev/shm/commands.sock", str(self.socket)).replace('("health", 14)', '("health", 3)')
                   for name in ("admin.py", "command_server.py")}
        self.mount({**PACKED, **changed, "health.py": HEALTH.replace("VERSION", version), "psycopg2.py": ""})

    def check(self, case=""):
        (self.root / "..cases/case").write_text(case)
        return self.run_script("admin.py", "member", env=self.environment)

    def wait_until_served(self):
        deadline = time.monotonic() + 60
        while not self.check().stdout.endswith(f" {self.server.pid}\n"):
            self.assertLess(time.monotonic(), deadline)

    def expect_direct_run(self, version, case=""):
        self.assertEqual(self.check(case).stdout, f"{version} {os.getpid()}\n")

    def test_failures_keep_their_exit_code_and_print_no_result(self):
        for case, error in ("print('partial'); raise Failure('é broke')", "é broke\n"), ("1 / 0", "ZeroDivisionError: division by zero\n"):
            result = self.check(case)
            self.assertEqual(result.returncode, 1)
            self.assertTrue(result.stderr.endswith(error), result.stderr)
            self.assertNotIn("first", result.stdout)

    def test_command_that_hangs_times_out(self):
        result = self.check("time.sleep(4)")
        self.assertEqual((result.returncode, result.stdout), (1, ""))

    def test_new_scripts_take_effect_at_once(self):
        self.mount_version("second")
        self.expect_direct_run("second")
        self.wait_until_served()
        self.assertEqual(self.check().stdout.split()[0], "second")

    def test_command_runs_without_a_working_server(self):
        self.expect_direct_run("first", f"os.getppid() == {self.server.pid} and os._exit(0)")
        for number in signal.SIGSTOP, signal.SIGKILL:
            self.server.send_signal(number)
            self.expect_direct_run("first")
