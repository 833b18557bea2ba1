"""pack_scripts.py PROFILE: writes PROFILE/packed/_packed.txt from the scripts that PROFILE/base/kustomization.yaml lists below packed/.

docs/reference/formats.md describes the file. It is rewritten only if its content changes, because versions of zlib compress differently."""
import ast
import base64
import io
import pathlib
import re
import sys
import tokenize
import zlib

HEADER = "quorate-packed-scripts 1.0"

# The scripts of the health check, the archive_command and the diagnosis come first, so that these commands inflate little.
FIRST = ("fitness wal clients probes health jobs scratch repository repository_check validation configuration archive import_state "
         "slot_findings volume diagnosis").split()


def strip(source: str) -> str:
    """Blanks comments, docstrings and the code that only mypy reads. Every other statement keeps its position."""
    lines = source.split("\n")
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        if token.type == tokenize.COMMENT:
            row, column = token.start
            lines[row - 1] = lines[row - 1][:column].rstrip()
    tree, blanked = ast.parse(source), []
    for node in ast.walk(tree):
        if isinstance(node, ast.If) and isinstance(node.test, ast.Name) and node.test.id == "TYPE_CHECKING":
            blanked.append((node.lineno + 1, node.body[-1].end_lineno, node.body[0].col_offset))
            node.body = [ast.Expr(ast.Constant(""))]
        elif isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef) and ast.get_docstring(node):
            blanked.append((node.body[0].lineno, node.body[0].end_lineno, node.body[0].col_offset))
            node.body[0] = ast.Expr(ast.Constant(""))
    for first, last, indent in reversed(blanked):  # an outer block overwrites those in it
        assert last is not None
        lines[first - 1:last] = [" " * indent + '""', *[""] * (last - first)]
    stripped = "\n".join(lines)
    if ast.dump(ast.parse(stripped)) != ast.dump(tree):
        raise SyntaxError("a docstring or a TYPE_CHECKING block shares a line with other code")
    return stripped


def contents(profile: pathlib.Path) -> tuple[str, bytes]:
    """Returns the index and the uncompressed stream."""
    names = re.findall(r"packed/([a-z]\w*)\.py", (profile / "base/kustomization.yaml").read_text())
    index, stream = [], b""
    for name in sorted(names, key=lambda name: (FIRST.index(name) if name in FIRST else len(FIRST), name)):
        source = (profile / f"base/{name}.py").read_bytes()
        try:
            stripped = strip(source.decode()).encode()
        except (SyntaxError, tokenize.TokenError) as error:
            raise SystemExit(f"cannot pack {name}.py: {error}") from error
        index.append(f"{name}.py:{len(stripped)}:{zlib.crc32(source):08x}")
        stream += stripped
    return " ".join(index), stream


def is_current(file: pathlib.Path, index: str, stream: bytes) -> bool:
    try:
        header, found, encoded = file.read_text().split("\n", 2)
        return (header, found, zlib.decompress(base64.b64decode(encoded))) == (HEADER, index, stream)
    except (OSError, ValueError, zlib.error):
        return False


def pack(profile: pathlib.Path) -> None:
    file, (index, stream) = profile / "packed/_packed.txt", contents(profile)
    if not is_current(file, index, stream):
        file.write_text(f"{HEADER}\n{index}\n{base64.b64encode(zlib.compress(stream, 9)).decode()}\n")


if __name__ == "__main__":
    pack(pathlib.Path(sys.argv[1]))
