"""Runs the scripts in _packed.txt for their stubs. `quorate render` writes the sources, which have the same line numbers, to base/.

The kubelet deletes the directory that a process has started from when the ConfigMap changes, so this reads all scripts at once."""
import binascii
import os
import sys
import zlib
from importlib.machinery import ModuleSpec, PathFinder


def read(name: str) -> bytes:
    with open(f"{DIRECTORY}/{name}", "rb", buffering=0) as file:
        return file.read()


DIRECTORY = os.path.dirname(os.path.realpath(__file__))
FILES = {name[:-3]: read(name) for name in os.listdir(DIRECTORY) if name.endswith(".py")}
_, INDEX, ENCODED = read("_packed.txt").split(b"\n", 2)
STREAM, SPANS, size, inflated = binascii.a2b_base64(ENCODED), {}, 0, b""
for entry in INDEX.decode().split():
    script, length, _checksum = entry.split(":")
    SPANS[script] = size, (size := size + int(length))


def unpack(script: str) -> bytes:
    """Inflates only the start of the stream, which has the scripts of the frequent commands."""
    global inflated
    (start, end), text = SPANS[script], inflated
    if len(text) < end:
        inflated = text = zlib.decompressobj().decompress(STREAM, end + 32768)
    return text[start:end]


class Source(str):
    """Gives tracebacks the lines of a packed script."""

    def get_source(self, _: str) -> str:
        return unpack(self).decode()


def run(script: str, namespace: dict[str, object]) -> None:
    namespace["__loader__"] = Source(script)
    exec(compile(unpack(script), f"{DIRECTORY}/_packed.txt/{script}", "exec"), namespace)


class Importer:
    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        return ModuleSpec(name, self) if name in FILES else None  # type: ignore[arg-type]

    def create_module(self, _: ModuleSpec) -> None:
        pass

    def exec_module(self, module: object) -> None:
        namespace = vars(module)
        namespace["__file__"] = path = f"{DIRECTORY}/{namespace['__name__']}.py"
        exec(compile(FILES[namespace["__name__"]], path, "exec"), namespace)


sys.meta_path.insert(sys.meta_path.index(PathFinder), Importer())
