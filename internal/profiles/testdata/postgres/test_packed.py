"""The packed scripts, in real processes, on a volume that is updated like a mounted ConfigMap."""
import os
import pathlib
import runpy
import shutil
import subprocess
import sys
import tempfile
import unittest

from pod import INTERNAL, MODULES, SCRIPTS

PACKER = runpy.run_path(str(INTERNAL / "profiles/pack_scripts.py"))
PLAIN = {path.name: path.read_text() for path in SCRIPTS.glob("*.py")}
INDEX, STREAM = PACKER["contents"](SCRIPTS.parent)
# The stub is that of TestPackFormat in kustomize/scripts.
PACKED = {
    **PLAIN, **{path.name: path.read_text() for path in SCRIPTS.parent.glob("packed/_packed.*")},
    **{name: f"import _packed; _packed.run('{name}', globals())\n" for name in (entry.split(":")[0] for entry in INDEX.split())},
}
# It runs each line of its input, like a process that stays up while the scripts change.
DAEMON = "import sys\nfor line in sys.stdin:\n    exec(line)\n    sys.stdout.flush()\n"


class Volume(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def mount(self, files, after_each_step=lambda: None):
        """Follows the kubelet's AtomicWriter."""
        files, data = {"daemon.py": DAEMON, **files}, self.root / "..data"
        previous, directory = data.resolve(), pathlib.Path(tempfile.mkdtemp(prefix="..2026_", dir=self.root))
        for name, text in files.items():
            (directory / name).write_text(text)
        (self.root / "..data_tmp").symlink_to(directory.name)
        (self.root / "..data_tmp").rename(data)
        after_each_step()
        visible = {name for name in os.listdir(self.root) if not name.startswith("..")}
        for name in files.keys() - visible:
            (self.root / name).symlink_to(f"..data/{name}")
        for name in visible - files.keys():
            (self.root / name).unlink()
        after_each_step()
        if previous != data.resolve() and previous.name != "..data":
            shutil.rmtree(previous)
        after_each_step()

    def command(self, script, *arguments):
        return [sys.executable, "-BS", str(self.root / script), *arguments]

    def run_script(self, script, *arguments, **options):
        return subprocess.run(self.command(script, *arguments), capture_output=True, text=True, timeout=60, **options)

    def evaluate(self, line):
        result = self.run_script("daemon.py", input=line)
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout.strip()

    def start_daemon(self):
        process = self.enterContext(subprocess.Popen(self.command("daemon.py"), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))

        def evaluate(line):
            print(line, file=process.stdin, flush=True)
            return process.stdout.readline().strip()
        return evaluate


class Packed(Volume):
    def test_packed_modules_define_what_their_sources_define(self):
        names = [module.__name__ for module in MODULES]
        program = (f"import importlib; print([(name, key, getattr(getattr(value, '__code__', 0), 'co_firstlineno', 0)) for name in {names} "
                   "for key, value in vars(importlib.import_module(name)).items() if not key.startswith('_')])")
        self.mount(PLAIN)
        expected = self.evaluate(program)
        self.mount(PACKED)
        self.assertEqual(self.evaluate(program), expected)

    def test_commands_work_at_every_step_of_an_update_in_both_directions(self):
        def check():  # without its arguments, the command is found but does nothing
            self.assertIn("TypeError: copy_volume() missing", self.run_script("admin.py", "copy-volume").stderr)

        self.mount(PLAIN)
        for files in PACKED, PLAIN:
            self.mount(files, check)

    def test_running_process_keeps_its_version_of_every_script(self):
        broken = dict.fromkeys(PACKED, "raise SystemExit(9)")
        for following in PLAIN, PACKED, broken:
            self.mount({**PACKED, "jobs.py": PLAIN["jobs.py"] + "PATCHED = 'mine'\n"})
            evaluate = self.start_daemon()
            self.assertEqual(evaluate("import fitness; print('started')"), "started")
            self.mount(following)
            self.assertEqual(evaluate("import restore, supervisor, jobs; print(jobs.PATCHED, supervisor.run.__name__)"), "mine run")

    def test_launcher_can_be_imported_without_the_other_scripts(self):
        """The Patroni of 7c8976ed does that whenever it starts the server, with a sys.path that the kubelet has deleted."""
        self.mount(PLAIN)
        evaluate = self.start_daemon()
        self.assertEqual(evaluate("import runpy; print('started')"), "started")
        self.mount(PACKED)
        launcher = str(self.root / "run_patroni.py")
        self.assertEqual(evaluate(f"print(runpy.run_path({launcher!r}, run_name='__mp_main__')['__name__'])"), "__mp_main__")

    def test_patch_of_a_key_has_the_effect_that_it_has_without_packing(self):
        for files in PLAIN, PACKED:
            self.mount({**files, "fitness.py": PLAIN["fitness.py"] + "MINE = 1\n"})
            self.assertEqual(self.evaluate("import health; print(health.fitness.MINE)"), "1")
            self.mount({**files, "original.py": files["wal.py"], "wal.py": "from original import *\nRETRY_SECONDS += 1\n"})
            self.assertEqual(self.evaluate("import wal; print(wal.RETRY_SECONDS, wal.push.__module__)"), "121 original")
            self.mount({name: text for name, text in files.items() if name != "volume.py"})
            self.assertIn("ModuleNotFoundError", self.run_script("admin.py", "copy-volume").stderr)

    def test_traceback_has_the_line_of_the_source(self):
        self.mount(PACKED)
        line, text = self.evaluate(
            "import traceback, wal; exec('try: wal.FAILED = None; wal.count_recent_failures()\\nexcept TypeError as e: '"
            "'f = traceback.extract_tb(e.__traceback__)[-1]; print(f.lineno, f.line)')").split(" ", 1)
        self.assertEqual(PLAIN["wal.py"].splitlines()[int(line) - 1].strip(), text)

    def test_frequent_commands_inflate_and_compile_less_than_their_sources(self):
        self.mount(PACKED)
        for module, share in ("health", 4), ("wal", 6), ("diagnosis", 2):
            inflated, *loaded = self.evaluate(f"import {module}, _packed; print(len(_packed.inflated), *sys.modules)").split()
            loaded = [f"{name}.py" for name in loaded if f"{name}.py" in PLAIN]
            self.assertLess(int(inflated), len(STREAM) / share, module)
            self.assertLess(sum(len(PACKER["strip"](PLAIN[name])) for name in loaded), sum(len(PLAIN[name]) for name in loaded), module)


class Packer(unittest.TestCase):
    def test_pack_is_current(self):
        self.assertTrue(PACKER["is_current"](SCRIPTS.parent / "packed/_packed.txt", INDEX, STREAM), "run `make generate`")

    def test_only_comments_docstrings_and_types_are_blanked(self):
        source = ('"""One.\nTwo."""\nA = "# kept"  # gone\nB = """\n# kept\n"""\nif TYPE_CHECKING:\n    @overload\n    def f():\n'
                  '        """Inner."""\nelse:\n    def f():\n        """Only this."""\n')
        self.assertEqual(PACKER["strip"](source),
                         '""\n\nA = "# kept"\nB = """\n# kept\n"""\nif TYPE_CHECKING:\n    ""\n\n\nelse:\n    def f():\n        ""\n')

    def test_code_on_the_line_of_a_docstring_is_refused(self):
        for source in '"""Text."""; launch()\n', 'def f(): """Text."""\n', "if TYPE_CHECKING: import a\nb = 1\n":
            with self.subTest(source), self.assertRaises(SyntaxError):
                PACKER["strip"](source)
