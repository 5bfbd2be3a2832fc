# SPDX-License-Identifier: Apache-2.0

"""MkDocs hook that converts relative links to repository files outside the site into GitHub URLs.

Pages therefore work both in a checkout and on the site, and a link to a deleted source file fails the build.
"""

import logging
import re
from pathlib import Path

log = logging.getLogger("mkdocs.hooks.source_links")

RELATIVE_LINK = re.compile(r"(?<=\]\()[^\s:#)]+(?=[#)])")


def on_page_markdown(markdown, page, config, **_):
    docs = Path(config.docs_dir).resolve()

    def convert(link):
        target = (Path(page.file.abs_src_path).parent / link[0]).resolve()
        if target.is_relative_to(docs) and not target.is_relative_to(docs / "site"):
            return link[0]
        if not target.exists():
            log.warning("%s links to %s, which does not exist", page.file.src_uri, link[0])
            return link[0]
        view = "tree" if target.is_dir() else "blob"
        return f"{config.repo_url}/{view}/main/{target.relative_to(docs.parent).as_posix()}"

    return RELATIVE_LINK.sub(convert, markdown)
