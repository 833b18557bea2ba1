"""run.py [COUNTS]: runs all tests of this directory, and writes "TOTAL FAILED SKIPPED SECONDS" to the file COUNTS for .ci/test-python.

To run some of them, use `python3 -B -m unittest test_restore.ChooseBackup` in this directory."""
import pathlib
import sys
import time
import unittest

began = time.perf_counter()
result = unittest.TextTestRunner().run(unittest.defaultTestLoader.discover(str(pathlib.Path(__file__).parent)))
# Several subtests of one test count once.
failed = {getattr(test, "test_case", test).id() for test, _ in result.failures + result.errors}
if len(sys.argv) > 1:
    pathlib.Path(sys.argv[1]).write_text(f"{result.testsRun} {len(failed)} {len(result.skipped)} {time.perf_counter() - began:.3f}\n")
sys.exit(not result.wasSuccessful())
