"""A MkDocs hook that builds the website from the README and all files that its links reach.

MkDocs alone reads only docs/, but some pages lie beside what they describe, such as
config/README.md. The hook also renders the formulas. mkdocs.yml registers it.
"""

import html
import os
import re
from pathlib import Path

from latex2mathml.converter import convert
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files

ROOT = Path(__file__).parents[1]
_LOCAL_LINK = re.compile(r"\]\((?!https?:)([^)#]+)")
# Formulas in GitHub's notation, $`x`$ and a block of `math`, after Markdown has made code of them.
_FORMULAS = {
    "inline": re.compile(r"\$<code>(.*?)</code>\$"),
    "block": re.compile(r'<pre class="math"><code>(.*?)</code></pre>', re.DOTALL),
}


def on_page_content(content: str, **_: object) -> str:
    """Replace the formulas in a page's HTML by MathML, which browsers show without a script."""
    for display, pattern in _FORMULAS.items():
        parts = pattern.split(content)
        parts[1::2] = [convert(html.unescape(latex), display=display) for latex in parts[1::2]]
        content = "".join(parts)
    return content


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
