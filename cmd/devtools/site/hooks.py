"""Lets MkDocs build the repository's Markdown, which is written for GitHub. The site keeps the repository's layout, so links still work."""
from __future__ import annotations

import pathlib
import posixpath
import re
from typing import Any

from mkdocs.structure.files import File, Files

ROOT = pathlib.Path(__file__).resolve().parents[3]
INDEX, COMMANDS = "docs/README.md", "docs/reference/commands"
COMMAND_PAGES = sorted((ROOT / "bin/commands").glob("*.md"))  # .ci/docs generates them
IMAGES = (".png", ".svg")

# It matches code too, so that links inside code are left alone.
LINK = re.compile(r"(?ms:^ *```.*?^ *```)|`[^`\n]*`|\]\((?P<target>[^)\s#:]+)(?P<anchor>#[^)\s]*)?\)")
ALERTS = re.findall(r"(?s)- alert: (\w+).*?runbook_url: \S*?/(docs/\S+)", (ROOT / "docs/examples/monitoring/alerts.yaml").read_text())
LIST_ITEM = re.compile(r"(-|\d+\.) +")


def linked_paths(page: str, text: str) -> list[str]:
    return [resolve(page, found["target"]) for found in LINK.finditer(text) if found["target"]]


def resolve(page: str, target: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), target))


def on_config(config: Any) -> None:
    """Each table of the index becomes a section. The commands precede the last, which is for contributors."""
    sections: list[Any] = ["README.md", INDEX]
    for table in re.findall(r"(?m)^(?:\|.*\n)+", (ROOT / INDEX).read_text()):
        sections.append({table.split("|")[1].strip(): list(dict.fromkeys(linked_paths(INDEX, table)))})
    sections.insert(-1, {"Commands": [f"{COMMANDS}/{path.name}" for path in COMMAND_PAGES]})
    config.nav = sections


def on_files(files: Files, config: Any) -> Files:
    """Publishes what the README leads to. A linked source file or directory becomes a page, because a browser would download it."""
    site = Files(file for file in files if file.src_dir != config.docs_dir)
    for source in COMMAND_PAGES:
        site.append(File.generated(config, f"{COMMANDS}/{source.name}", abs_src_path=str(source)))
    pending, seen = ["README.md"], set()
    while pending:
        if (path := pending.pop()) in seen or not (ROOT / path).exists():  # MkDocs reports the broken link
            continue
        seen.add(path)
        if is_published(path):
            site.append(File(path, str(ROOT), config.site_dir, config.use_directory_urls))
            text = (ROOT / path).read_text() if path.endswith(".md") else ""
        else:
            site.append(File.generated(config, page_of(path), content=(text := describe(path))))
        pending += linked_paths(page_of(path), text)
    return site


def is_published(path: str) -> bool:
    return path.endswith((".md", *IMAGES))


def page_of(path: str) -> str:
    return path if is_published(path) else f"{path}.md"


def describe(path: str) -> str:
    source, heading = ROOT / path, f"---\nsearch: {{exclude: true}}\n---\n# `{path}`\n\n"
    if source.is_dir():
        return heading + "".join(f"- [`{entry.name}`]({source.name}/{entry.name})\n" for entry in sorted(source.iterdir()))
    return f"{heading}``````{source.suffix[1:] or 'text'}\n{source.read_text()}``````\n"


def on_page_markdown(markdown: str, page: Any, **_: object) -> str:
    def redirect(found: re.Match[str]) -> str:
        return f"]({page_of(found['target'].rstrip('/'))}{found['anchor'] or ''})" if found["target"] else found[0]

    def name_alerts(heading: re.Match[str]) -> str:
        """The search then leads from an alert to its section of a runbook."""
        anchor = re.sub(r"[^\w -]", "", heading[1].lower()).replace(" ", "-")
        names = [f"`{name}`" for name, target in ALERTS if target == f"{page.file.src_uri}#{anchor}"]
        return f"{heading[0]}\n\nAlerts: {', '.join(names)}" if names else heading[0]

    markdown = re.sub(r"(?m)^#+ (.+)", name_alerts, markdown)
    if page.file.src_uri.startswith("docs/decisions/"):
        page.meta["search"] = {"boost": 0.3}
    return markdown if "``````" in markdown else indent_lists(LINK.sub(redirect, markdown))


def indent_lists(markdown: str) -> str:
    """Python-Markdown needs four spaces for each level of a list, and a blank line before an item that follows a paragraph."""
    lines: list[str] = []
    columns: list[int] = []  # at which the text of each open list item begins
    is_code = False
    for line in markdown.split("\n"):
        text = line.lstrip(" ")
        indent, item = len(line) - len(text), None if is_code else LIST_ITEM.match(text)
        while text and not is_code and columns and indent < columns[-1]:
            columns.pop()
        if item:
            lines.append("")
        lines.append(" " * (4 * len(columns) + indent - (columns[-1] if columns else 0)) + text if text else "")
        if item:
            columns.append(indent + item.end())
        is_code ^= text.startswith("```")
    return "\n".join(lines)
