"""Runs the code in the documentation and the examples as separate programs."""

import contextlib
import inspect
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import gestadb
import gestadb.testing
import pytest

from shared import ROOT, TIMEOUT, apply, background, python, run

OVERVIEW = Path(__file__).with_name("overview.py")
EXAMPLES = ROOT / "examples"
README = ROOT / "README.md"
REFERENCE = ROOT / "docs/reference/python.md"
# Runs a program with a longer default timeout, which a loaded machine needs.
RUN = f"""
import gestadb, runpy, sys
gestadb.Client.__init__.__kwdefaults__["timeout"] = {TIMEOUT}
runpy.run_path(sys.argv[1])
"""


def blocks(page, language):
    """Return the file name and the text of each of a page's code blocks in a language."""
    return re.findall(rf"^(?:<!-- file: (\S+) -->\n)?```{language}\n(.*?)^```$", page.read_text(), re.M | re.S)


def joined(page, language):
    return "".join(text for _, text in blocks(page, language))


def test_readme(tmp_path):
    (tmp_path / "bank.py").write_text(joined(README, "python"))
    with gestadb.testing.server() as node:
        assert python(node, "-c", RUN, tmp_path / "bank.py") == joined(README, "text")


def test_readme_without_start():
    with gestadb.testing.server() as node:
        assert python(node, "-c", RUN, Path(__file__).with_name("released_readme.py")).splitlines() == [
            "[{'key': 'ann', 'amount': 70}, {'key': 'bob', 'amount': 30}]",
            "[{'key': 'ann', 'amount': 100}]",
        ]


def test_overview():
    definition, _ = OVERVIEW.read_text().split("with Client()")
    with (
        gestadb.testing.server() as node,
        background(node, "-c", definition + "Client().serve(shows, service='tickets')"),
    ):
        python(node, "-c", RUN, OVERVIEW)
        with node.client(TIMEOUT) as db:
            assert db.state("show", "friday").state == {"free": 98}


def test_reference(node, tmp_path):
    resources = ["kind: topic\nname: orders\n", *(text for _, text in blocks(REFERENCE, "yaml"))]
    apply(node, tmp_path, "---\n".join(resources))
    assert python(node, "-c", joined(REFERENCE, "python")) == joined(REFERENCE, "text")


def test_sql_tools(tmp_path):
    page = ROOT / "docs/guides/sql-tools.md"
    with gestadb.testing.server() as node:
        apply(node, tmp_path, dict(blocks(page, "yaml"))["orders.yaml"])
        for command in re.findall(r"^\$ (gesta append .*)", joined(page, "console"), re.M):
            run(node, *shlex.split(command))
        program = joined(page, "python").replace("localhost:7070", node.addr)
        # The tests run without the package's entry points.
        assert python(node, "-c", "import gestadb.sqlalchemy\n" + program) == joined(page, "text")


@contextlib.contextmanager
def first_line(node, program):
    """Run a Python program for the duration of the block, and yield the first line that it prints."""
    env = os.environ | {"GESTA_ADDR": node.addr}
    with subprocess.Popen([sys.executable, "-c", RUN, program], env=env, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process.stdout.readline()
        finally:
            process.terminate()


def test_deployment_guide(tmp_path):
    page = ROOT / "docs/guides/deployments.md"
    for file, text in blocks(page, "python"):
        (tmp_path / file).write_text(text)
    output = ""
    with gestadb.testing.server() as node, contextlib.ExitStack() as running:
        for line in joined(page, "sh").splitlines():
            if line.startswith("python "):
                with running.pop_all():  # stops the previous build once this one is ready
                    output += running.enter_context(first_line(node, tmp_path / line.split()[1]))
            else:
                command = line.replace("-- python", f"--timeout={TIMEOUT}s -- {shlex.quote(sys.executable)}")
                run(node, "sh", "-c", command, cwd=tmp_path)
    assert output == joined(page, "text")


def test_reference_names_every_export_and_argument():
    names = {*gestadb.__all__, *inspect.signature(gestadb.start).parameters}
    for cls in (gestadb.Client, gestadb.Entity, gestadb.testing.When, gestadb.testing.World, gestadb.testing.Kind):
        for name, method in inspect.getmembers(cls, inspect.isfunction):
            if not name.startswith("_") or (name == "__init__" and cls in (gestadb.Client, gestadb.Entity)):
                names |= {name, *inspect.signature(method).parameters}
    assert names - set(re.findall(r"\w+", REFERENCE.read_text())) == {"self", "__init__"}


def test_overview_and_examples_type_check(tmp_path):
    pytest.importorskip("mypy")
    (tmp_path / "reference.py").write_text(joined(REFERENCE, "python"))
    (tmp_path / "readme.py").write_text(joined(README, "python"))
    (tmp_path / "mistakes.py").write_text(  # an ignore comment fails if it is unused
        "from gestadb import Client\n"
        "from gestadb.testing import given\n"
        "from overview import Reserve, Reserved, shows\n"
        "Client().execute(shows, 'k', Reserved(1))  # type: ignore\n"
        "Client().state(shows, 'k').state.taken  # type: ignore\n"
        "given(shows).when(Reserve(1)).emits(Reserve(1))  # type: ignore\n"
    )
    examples = [EXAMPLES / "python" / name for name in ("account.py", "recipes.py", "search.py")]
    files = [OVERVIEW, *tmp_path.glob("*.py"), *examples]
    command = [sys.executable, "-m", "mypy", "--strict", "--config-file=", *files]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=5 * TIMEOUT)
    assert done.returncode == 0, done.stdout + done.stderr


def test_bank_example(node, tmp_path):
    search = EXAMPLES / "python/search.py"
    with node.client(TIMEOUT) as db, background(node, EXAMPLES / "python/handler.py"):
        for key, name, data in [
            ("ann", "Open", {"owner": "Ann"}),
            ("ann", "Close", None),
            ("bob", "Open", {"owner": "Bob Hannigan", "limit": 10}),
            ("bob", "Deposit", {"amount": 7}),
        ]:
            outcome = db.execute("account", key, data, name=name)
        assert outcome.reply == {"balance": 7, "available": 17}
        apply(node, tmp_path, joined(EXAMPLES / "search/README.md", "yaml"))
        with background(node, search, "serve", cwd=tmp_path):
            run(node, "gesta", "subscriptions", "wait", "account-search", f"--timeout={TIMEOUT}s")
        assert python(node, search, "find", "ANN", cwd=tmp_path) == "bob Bob Hannigan 7\n"
