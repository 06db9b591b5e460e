"""A MkDocs hook that builds the website from the README and all files that its links reach.

MkDocs alone reads only docs/, but some pages lie beside what they describe, such as
config/README.md. mkdocs.yml registers this hook, and `make site` runs it.
"""

import os
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files

ROOT = Path(__file__).parents[1]
_LOCAL_LINK = re.compile(r"\]\((?!https?:)([^)#]+)")


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Replace the files that MkDocs has found in docs/ by all files that the README's links reach.

    Args:
        files: The files that MkDocs has collected, from docs/ and from the theme.
        config: The configuration of MkDocs.

    Returns:
        The theme's files, the README with everything that it links to directly or indirectly, and
        docs/site.css.
    """
    kept = [file for file in files if file.src_dir != config.docs_dir]
    names = [os.path.relpath(path, ROOT) for path in _follow_links(ROOT / "README.md")]
    names.append("docs/site.css")
    return Files(kept + [File(name, str(ROOT), config.site_dir, False) for name in names])


def _follow_links(start: Path) -> list[Path]:
    """List a Markdown page and all local files that its links reach, directly or indirectly."""
    found = [start]
    for page in found:
        links = _LOCAL_LINK.findall(page.read_text("utf-8")) if page.suffix == ".md" else []
        for path in (Path(os.path.normpath(page.parent / link)) for link in links):
            if path.is_file() and path not in found:
                found.append(path)
    return found
