"""A hook of MkDocs: the site has the README and all files that can be reached from it.

Some pages are beside what they describe, such as config/README.md. MkDocs alone reads only docs/.
"""

import os
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files

ROOT = Path(__file__).parents[1]
_LOCAL_LINK = re.compile(r"\]\((?!https?:)([^)#]+)")


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Replace the files of docs/, and keep those of the theme."""
    kept = [file for file in files if file.src_dir != config.docs_dir]
    names = [os.path.relpath(path, ROOT) for path in _follow_links(ROOT / "README.md")]
    names.append("docs/site.css")
    return Files(kept + [File(name, str(ROOT), config.site_dir, False) for name in names])


def _follow_links(start: Path) -> list[Path]:
    found = [start]
    for page in found:
        links = _LOCAL_LINK.findall(page.read_text("utf-8")) if page.suffix == ".md" else []
        for path in (Path(os.path.normpath(page.parent / link)) for link in links):
            if path.is_file() and path not in found:
                found.append(path)
    return found
