import contextlib
import importlib
import io
import re
import runpy
import subprocess
import sys
import unittest
from unittest import mock

import pod
from pod import GENERATION, SCRIPTS

import lifecycle


class Programs(pod.TestCase):
    def admin(self, *arguments):
        with mock.patch("sys.argv", ["admin.py", *arguments]), contextlib.redirect_stdout(io.StringIO()) as output:
            return runpy.run_path(str(SCRIPTS / "admin.py"))["COMMANDS"], output.getvalue()

    def test_every_command_of_the_profile_has_a_function(self):
        self.create_data()
        commands, output = self.admin("database-id")
        self.assertEqual(output, f"{GENERATION}\n")
        files = SCRIPTS.parent / "profile.yaml", SCRIPTS / "statefulset.yaml", *SCRIPTS.glob("*.py")
        used = {name for file in files for name in re.findall(r'/scripts/admin\.py"?,? "?([a-z-]+)', file.read_text())}
        self.assertEqual(used, set(commands))
        del commands["self-test"]  # the program's own
        for command, (module, _) in commands.items():
            self.assertTrue(callable(getattr(importlib.import_module(module), command.replace("-", "_"))), command)

    def test_failure_exits_with_code_1(self):
        with self.assertRaises(pod.Exit) as caught, contextlib.redirect_stderr(io.StringIO()) as errors:
            self.admin("commit", "select 1")
        self.assertEqual((caught.exception.args, len(errors.getvalue().splitlines())), ((1,), 1))

    def test_deadline_ends_a_wait_that_tolerates_failures(self):
        handlers = []
        self.patch("signal.signal", lambda _, handler: handlers.append(handler))
        self.patch("health.database_id", lambda: lifecycle.wait_for("nothing", handlers[0], 60))
        with self.assertRaises(pod.Exit), contextlib.redirect_stderr(io.StringIO()):
            self.admin("database-id")
        self.assertEqual(self.now, pod.EPOCH + 1000)

    def test_launcher_does_nothing_when_patroni_imports_it_again(self):
        self.assertNotIn("patches", runpy.run_path(str(SCRIPTS / "run_patroni.py"), run_name="__mp_main__"))


class Files(unittest.TestCase):
    def test_config_map_has_every_script(self):
        listed = re.findall(r"\w+\.py", (SCRIPTS / "kustomization.yaml").read_text())
        self.assertEqual(set(listed), {"_packed.py", *(path.name for path in SCRIPTS.glob("*.py"))})

    def test_reference_lists_every_patch_with_existing_tests(self):
        page = (pod.INTERNAL.parent / "docs/reference/patroni-patches.md").read_text()
        wrapped = {".".join(found) for found in re.findall(r'^    \([\w.]+, (\w+), "(\w+)"', (SCRIPTS / "patches.py").read_text(), re.M)}
        self.assertGreater(len(wrapped), 15)
        self.assertEqual(wrapped - set(re.findall(r"`(\w+\.\w+)`", page)), set())
        tests = "".join(path.read_text() for path in pod.INTERNAL.parent.glob("cmd/internal/e2e/containers/testdata/patroni_*.py"))
        self.assertEqual([name for name in re.findall(r"`(test_\w+)`", page) if f"def {name}(" not in tests], [])

    def test_frequent_commands_import_little(self):
        """The modules also load without an environment, as in the helper pod."""
        program = "import archive, diagnosis, health, wal, sys; print(*sys.modules)"
        result = subprocess.run([sys.executable, "-BSc", program], cwd=SCRIPTS, env={}, capture_output=True, text=True, check=True)
        self.assertEqual({"typing", "psycopg2", "restore", "lifecycle"} & set(result.stdout.split()), set())
