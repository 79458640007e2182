"""Compiles the server while its wheel is built."""

import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class ServerHook(BuildHookInterface):  # type: ignore[type-arg]
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if os.name != "posix" or shutil.which("make") is None:
            raise RuntimeError("building gesta from source needs make, on Linux or macOS; install it, or use a wheel")
        clone = Path(self.root).parents[1]
        subprocess.run(["make", "build"], cwd=clone, env={**os.environ, "SDK_SOURCE": sdk_source(clone)}, check=True)
        build_data["shared_scripts"] = {str(clone / "bin" / "gesta"): "gesta"}
        build_data["pure_python"] = False
        build_data["infer_tag"] = True


def sdk_source(clone: Path) -> str:
    """Return where `gesta init` will get the SDK: the user's clone, or the git URL of an installer's temporary one."""
    url = installer_url(clone)
    if url is None:
        return str(clone)
    public_url = re.sub(r"^(https?://)[^/]*@", r"\1", url)  # a token would end up in every generated project
    return f"{public_url}#{git(clone, 'rev-parse', 'HEAD')}"


def installer_url(clone: Path) -> str | None:
    """Return the URL from which pip or uv has made this clone. They do not pass it to the build."""
    if not (clone / ".git").is_dir():
        return None
    # pip clones into pip-req-build-RANDOM, or into pip-install-RANDOM/NAME if the requirement has a name.
    if any(re.fullmatch(r"pip-(req-build|install|wheel|unpack)-\w{8}", path.name) for path in (clone, clone.parent)):
        return git(clone, "remote", "get-url", "origin")
    # uv fetches the URL into CACHE/git-vN/db/HASH, and clones that into CACHE/git-vN/checkouts/HASH/COMMIT.
    if clone.match("git-v*/checkouts/*/*"):
        fetched = Path(git(clone, "remote", "get-url", "origin"), ".git", "FETCH_HEAD")
        return fetched.read_text().split()[-1]
    return None


def git(clone: Path, *args: str) -> str:
    return subprocess.check_output(["git", *args], cwd=clone, text=True).strip()
